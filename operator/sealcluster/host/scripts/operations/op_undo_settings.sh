# Returns the static pods and the kubelet to the settings from before a change that was interrupted.
# Uses: kubelet_settings leave trials
# Inputs: none
undo_interrupted_trials
undo_interrupted_kubelet_change
cancel_kubelet_change
await_restart
