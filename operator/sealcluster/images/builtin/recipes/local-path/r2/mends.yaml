# What this revision mends, for `status` and `plan`.
- text: after its host has died, no volume is made for about six minutes
