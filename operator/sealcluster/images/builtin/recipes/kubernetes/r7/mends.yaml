# What this revision fixes, for `status` and `plan`. "from" and "before" limit an entry to some versions of the image.
- from: 1.30.0
  text: CVE-2026-53490, CVE-2026-156993 and CVE-2026-156994 of containerd (2.3.9)
- text: CVE-2026-151720 and CVE-2026-135844 of runc (1.5.4)
- text: a restart of systemd-networkd deletes the routes and routing rules of Cilium, Calico and BGP daemons
