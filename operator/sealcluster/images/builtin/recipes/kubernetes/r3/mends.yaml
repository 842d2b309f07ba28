# What this revision mends, for `status` and `plan`. "from" and "before" limit an entry to some versions of the image.
- from: 1.30.0
  text: with AppArmor on Ubuntu 26.04, processes in a pod cannot signal each other (containerd 2.3.8)
- before: 1.30.0
  text: three vulnerabilities of containerd (1.7.34)
- text: a file in /etc/containerd/conf.d can take the cluster's settings from containerd unnoticed
- text: programs in pods may open only 1,024 files unless they raise their limit
- from: 1.30.0
  text: a pull waits long for a registry host that is off
