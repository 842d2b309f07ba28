# Creates the missing objects of CoreDNS or kube-proxy. Those that exist stay as they are, such as an edited Corefile.
# Inputs: addon in/config
kubeadm init phase addon "$addon" --config in/config --print-manifest >in/objects || exit
kubectl --kubeconfig "$R/etc/kubernetes/admin.conf" --cache-dir /dev/null --request-timeout 60s create -f in/objects 2>in/errors && exit
! grep -v -E 'AlreadyExists|already allocated|^Warning' in/errors >&2
