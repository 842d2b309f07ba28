# What this revision fixes, for `status` and `plan`. "from" and "before" limit an entry to some versions of the image.
- text: etcd, containerd and the kubelet start on empty directories if a disk is not mounted
- text: hosts pull over plain HTTP, with a login that can push to the cluster registry
