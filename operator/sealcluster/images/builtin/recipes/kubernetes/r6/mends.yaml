# What this revision fixes, for `status` and `plan`. "from" and "before" limit an entry to some versions of the image.
- text: systemd turns swap on again under the running kubelet, and zram stays off on a cleaned host
- text: etcd and pods with local volumes start on an empty disk, and units wait although their data were only moved
