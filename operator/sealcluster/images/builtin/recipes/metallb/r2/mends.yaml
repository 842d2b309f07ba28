# What this revision mends, for `status` and `plan`.
- text: after its controller's host has died, no Service gets an address for about six minutes
