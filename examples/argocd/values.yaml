# Generated from the .lua files beside it by hack/gen_argocd.py; do not edit.
# helm upgrade argo-cd argo/argo-cd --reuse-values -f values.yaml
configs:
  cm:
    resource.customizations.health.sealcluster.io_SealCluster: |
      -- Health of a SealCluster for Argo CD (argocd-cm: resource.customizations.health.sealcluster.io_SealCluster).
      -- Argo CD provides only Lua's base library to health checks.

      local function verdict(status, message)
        return { status = status, message = message }
      end

      if obj.spec ~= nil and obj.spec.paused == true then
        return verdict("Suspended", "spec.paused is true: nothing is changed")
      end

      local status = obj.status or {}
      local generation = obj.metadata ~= nil and obj.metadata.generation or nil
      if generation ~= nil and status.observedGeneration ~= generation then
        return verdict("Progressing", "the operator has not seen this spec yet")
      end

      local found = {}
      for _, condition in ipairs(status.conditions or {}) do
        found[condition.type or ""] = condition
      end

      -- the spec asks to wait for a person or for a time
      local awaited = { AwaitingApproval = true, AwaitingRestore = true, OutsideMaintenanceWindow = true }

      -- the first match decides
      local rows = {
        { "Stalled", "True", "Degraded" },
        { "Reconciling", "True", "Progressing" },
        { "Ready", "True", "Healthy" },
        { "Ready", "False", "Degraded" },
      }
      for _, row in ipairs(rows) do
        local condition = found[row[1]]
        if condition ~= nil and condition.status == row[2] then
          local message = condition.message
          if message == nil or message == "" then
            message = condition.reason or row[1]
          end
          if row[3] == "Progressing" and awaited[condition.reason or ""] then
            return verdict("Suspended", message)
          end
          return verdict(row[3], message)
        end
      end
      return verdict("Progressing", "nothing has been observed yet")
    resource.customizations.actions.sealcluster.io_SealCluster: |
      discovery.lua: |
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
      definitions:
      - name: pause
        action.lua: |
          -- Stop all changes by the operator, including a deletion. Jobs that already run on hosts run to their end.
          obj.spec.paused = true
          return obj
      - name: resume
        action.lua: |
          -- Allow the operator to make changes again.
          obj.spec.paused = false
          return obj
      - name: retry
        action.lua: |
          -- A new value of this annotation makes the operator forget recorded failures and retry immediately.
          local os = require("os")
          if obj.metadata.annotations == nil then
            obj.metadata.annotations = {}
          end
          obj.metadata.annotations["sealcluster.io/retry"] = os.date("!%Y-%m-%dT%XZ")
          return obj
      - name: approve
        action.lua: |
          -- Approve the update of the hosts that waits now (spec.rollout.approval: Manual).

          -- Argo CD's API also runs an action that is not offered.
          if obj.status == nil or obj.status.rollout == nil then
            error("no update waits for an approval", 0)
          end
          if obj.metadata.annotations == nil then
            obj.metadata.annotations = {}
          end
          obj.metadata.annotations["sealcluster.io/approve"] = obj.status.rollout.digest
          return obj
      - name: approve-removal
        action.lua: |
          -- Approve the removal of the hosts in status.removal.hosts. They are drained and reset, which cannot be undone.

          -- Argo CD's API also runs an action that is not offered.
          if obj.status == nil or obj.status.removal == nil then
            error("no removal waits for an approval", 0)
          end
          if obj.metadata.annotations == nil then
            obj.metadata.annotations = {}
          end
          obj.metadata.annotations["sealcluster.io/approve-removal"] = obj.status.removal.digest
          return obj
      - name: retire-authorities
        action.lua: |
          -- End a rotation of the CAs. Every kubeconfig from before the rotation stops working.

          -- Argo CD's API also runs an action that is not offered.
          if obj.status == nil or obj.status.retireAuthorities == nil then
            error("no rotation waits for an approval", 0)
          end
          if obj.metadata.annotations == nil then
            obj.metadata.annotations = {}
          end
          obj.metadata.annotations["sealcluster.io/retire-authorities"] = obj.status.retireAuthorities
          return obj
