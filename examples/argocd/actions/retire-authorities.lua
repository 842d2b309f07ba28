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
