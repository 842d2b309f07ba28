-- Actions on a SealCluster in Argo CD, and which of them are available now.

local paused = obj.spec ~= nil and obj.spec.paused == true
local status = obj.status or {}

-- true after a failure, whether or not the operator retries it by itself
local failing = status.lastFailure ~= nil
local updateWaits = false
for _, condition in ipairs(status.conditions or {}) do
  if condition.type == "Stalled" and condition.status == "True" then
    failing = true
  end
  -- the replacement of the CAs has this reason too, but no status.rollout
  if condition.reason == "AwaitingApproval" and status.rollout ~= nil then
    updateWaits = true
  end
end

return {
  ["pause"] = { ["disabled"] = paused, ["iconClass"] = "fa fa-fw fa-pause" },
  ["resume"] = { ["disabled"] = not paused, ["iconClass"] = "fa fa-fw fa-play" },
  ["retry"] = { ["disabled"] = paused or not failing, ["iconClass"] = "fa fa-fw fa-redo" },
  ["approve"] = { ["disabled"] = paused or not updateWaits, ["iconClass"] = "fa fa-fw fa-check" },
  ["approve-removal"] = { ["disabled"] = paused or status.removal == nil, ["iconClass"] = "fa fa-fw fa-trash" },
  ["retire-authorities"] = { ["disabled"] = paused or status.retireAuthorities == nil, ["iconClass"] = "fa fa-fw fa-key" },
}
