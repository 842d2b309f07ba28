# What this revision mends, for `status` and `plan`.
- text: after its host has died, Cilium's operator is away for about six minutes
