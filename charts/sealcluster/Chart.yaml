apiVersion: v2
name: sealcluster
description: The SealCluster operator, which turns bare Linux machines into Kubernetes clusters
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.29.0-0"
keywords: [kubernetes, cluster, kubeadm, sealos, bare-metal]
annotations:
  artifacthub.io/license: Apache-2.0
