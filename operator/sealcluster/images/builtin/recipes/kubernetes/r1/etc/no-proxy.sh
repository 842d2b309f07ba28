# shellcheck shell=sh
# If a proxy is set, adds the cluster's own names and networks to NO_PROXY. Login shells, containerd, the kubelet and
# SealCluster's jobs read this file.
if [ -n "${HTTP_PROXY:-}${HTTPS_PROXY:-}${http_proxy:-}${https_proxy:-}" ]; then
  NO_PROXY=$(printf '%s\n' "${NO_PROXY:-},${no_proxy:-},@CLUSTER@" | awk -F '[, ]' '
    { for (i = 1; i <= NF; i++) if ($i != "" && !seen[$i]++) list = list "," $i }
    END { print (("*" in seen) ? "*" : substr(list, 2)) }')
  no_proxy=$NO_PROXY
  export NO_PROXY no_proxy
fi
