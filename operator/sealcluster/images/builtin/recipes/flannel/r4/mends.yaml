# What this revision fixes, for `status` and `plan`.
- text: after a join or a reboot, Flannel can lose 30 seconds and crash if it starts before kube-proxy
