# What this revision mends, for `status` and `plan`.
- text: after its host has died, `kubectl top` and autoscalers have no metrics for more than six minutes
