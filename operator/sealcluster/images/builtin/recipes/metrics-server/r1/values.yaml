replicas: 1
# Whether the kubelets' certificates must be signed by the cluster's authority.
verifyKubelets: true
