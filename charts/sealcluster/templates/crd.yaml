{{- /* Generated from crds/ by hack/gen_chart.py; do not edit. */}}
{{- if .Values.crds.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: sealclusters.sealcluster.io
  labels: {{- include "sealcluster.labels" . | nindent 4 }}
  {{- if .Values.crds.keep }}
  annotations:
    helm.sh/resource-policy: keep
  {{- end }}
spec:
  group: sealcluster.io
  scope: Namespaced
  names:
    kind: SealCluster
    listKind: SealClusterList
    plural: sealclusters
    singular: sealcluster
    shortNames:
    - seal
    categories:
    - sealcluster-io
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: Kubernetes cluster that SealCluster builds and manages on Linux hosts over SSH, from sealos cluster images.
        properties:
          apiVersion:
            type: string
            description: 'API version of the object: sealcluster.io/v1alpha1.'
          kind:
            type: string
            description: 'Kind of the object: SealCluster.'
          metadata:
            type: object
            properties:
              name:
                type: string
                maxLength: 63
          spec:
            description: Desired state of the cluster.
            properties:
              adopt:
                type: boolean
                description: 'Whether the hosts run a cluster that kubeadm or sealos has made. Without images, SealCluster
                  installs nothing: it watches the cluster, takes snapshots and backups, renews certificates and removes hosts.
                  With a built-in image, it converts one host after another. `sealcluster adopt` prints such a spec.'
              images:
                description: Cluster images, applied in this order. Exactly one of them holds the root file system with Kubernetes.
                  If you replace that one by a newer version, the cluster is upgraded. Required, except with adopt.
                items:
                  description: 'Cluster image: a root file system with Kubernetes, a patch of the root file system, or an
                    application.'
                  properties:
                    name:
                      description: Name of the image in this SealCluster. spec.configs and the status refer to it.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$")
                        message: must consist of lower-case letters, digits and '-', and begin and end with a letter or digit
                    ref:
                      description: 'Reference of the image: a built-in name such as kubernetes:vX.Y.Z, registry/repository:tag,
                        registry/repository@sha256:…, oci-archive:FILE, docker-archive:FILE, or a Helm chart as chart:REPOSITORY/NAME:VERSION,
                        where the repository begins with https:// or oci://. The operator reads files only from its own archive
                        directory.'
                      maxLength: 1024
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - rule: self.matches("^((oci|docker)-archive:[^\\s:,]+(:[^\\s,]+)?|chart:(https?|oci)://([-a-zA-Z0-9._:/~]|%[0-9a-fA-F]{2})+/[-a-zA-Z0-9._]+:[-a-zA-Z0-9.+]+|[a-zA-Z0-9]([-a-zA-Z0-9._]*[a-zA-Z0-9])?(:[0-9]+)?(/[a-zA-Z0-9]([-a-zA-Z0-9._]*[a-zA-Z0-9])?)*(:[a-zA-Z0-9_][-a-zA-Z0-9._]{0,127})?(@sha256:[a-f0-9]{64})?)$")
                        message: must be an image such as registry.example/kubernetes:vX.Y.Z (without https://), oci-archive:FILE
                          or chart:URL/NAME:VERSION
                    recipe:
                      maximum: 999999
                      minimum: 1
                      type: integer
                      description: 'Revision of the recipe (scripts, and versions of containerd and other parts) by which
                        a built-in image is assembled. A change updates the hosts. Default: the newest one at the time when
                        ref was set.'
                    minimumVersions:
                      description: 'Later patches of the recipe''s containerd and runc, for the built-in Kubernetes. They
                        update the hosts, unless the recipe has that version or a newer one. Default: the versions of the
                        recipe.'
                      properties:
                        containerd:
                          maxLength: 32
                          type: string
                          description: Release of containerd, such as 2.3.9.
                          x-kubernetes-validations:
                          - rule: self.matches("^v?(0|[1-9][0-9]{0,3})(\\.(0|[1-9][0-9]{0,3})){2}$")
                            message: must be a release with three numbers, such as 1.5.4
                        runc:
                          maxLength: 32
                          type: string
                          description: Release of runc, such as 1.5.4.
                          x-kubernetes-validations:
                          - rule: self.matches("^v?(0|[1-9][0-9]{0,3})(\\.(0|[1-9][0-9]{0,3})){2}$")
                            message: must be a release with three numbers, such as 1.5.4
                      type: object
                    env:
                      additionalProperties:
                        maxLength: 4096
                        type: string
                      description: Environment variables for this image's templates and commands. They override the variables
                        in the image. spec.env and the env of a host override them.
                      maxProperties: 64
                      type: object
                    args:
                      items:
                        maxLength: 8192
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                      description: 'Commands that replace the CMD of the image. Default: the CMD of the image. An empty list
                        runs nothing.'
                    podNetwork:
                      type: boolean
                      description: 'True for the application that installs the pod network. It and the applications before
                        it run as soon as the first control-plane host works, without waiting for workers. Default: the image''s
                        label sealcluster.io/network.'
                    intermediateRefs:
                      description: 'Images of the minor versions in between, for an upgrade over several minor versions of
                        Kubernetes. Default: the newest patch of each, from the same repository or archive, or built in.'
                      items:
                        maxLength: 1024
                        minLength: 1
                        pattern: ^((oci|docker)-archive:[^\s:,]+(:[^\s,]+)?|chart:(https?|oci)://([-a-zA-Z0-9._:/~]|%[0-9a-fA-F]{2})+/[-a-zA-Z0-9._]+:[-a-zA-Z0-9.+]+|[a-zA-Z0-9]([-a-zA-Z0-9._]*[a-zA-Z0-9])?(:[0-9]+)?(/[a-zA-Z0-9]([-a-zA-Z0-9._]*[a-zA-Z0-9])?)*(:[a-zA-Z0-9_][-a-zA-Z0-9._]{0,127})?(@sha256:[a-f0-9]{64})?)$
                        type: string
                      maxItems: 16
                      type: array
                    values:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      description: Values of an add-on or a chart. They override those of valuesFrom. Everybody who can read
                        the SealCluster can read them.
                    valuesFrom:
                      items:
                        description: Secret or ConfigMap that holds a text.
                        properties:
                          secretKeyRef:
                            description: Key of a Secret. Only root can read the resulting file on the hosts.
                            properties:
                              name:
                                description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                                maxLength: 253
                                type: string
                                x-kubernetes-validations:
                                - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                  message: must consist of lower-case letters, digits, '-' and '.', and begin and end with
                                    a letter or digit
                              key:
                                description: Key in the Secret or ConfigMap.
                                maxLength: 253
                                type: string
                                x-kubernetes-validations:
                                - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                  message: must consist of letters, digits, '-', '_' and '.'
                            required:
                            - key
                            - name
                            type: object
                          configMapKeyRef:
                            description: Key of a ConfigMap.
                            properties:
                              name:
                                description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                                maxLength: 253
                                type: string
                                x-kubernetes-validations:
                                - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                  message: must consist of lower-case letters, digits, '-' and '.', and begin and end with
                                    a letter or digit
                              key:
                                description: Key in the Secret or ConfigMap.
                                maxLength: 253
                                type: string
                                x-kubernetes-validations:
                                - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                  message: must consist of letters, digits, '-', '_' and '.'
                            required:
                            - key
                            - name
                            type: object
                        type: object
                        x-kubernetes-validations:
                        - message: needs exactly one of secretKeyRef and configMapKeyRef
                          rule: has(self.secretKeyRef) != has(self.configMapKeyRef)
                      maxItems: 8
                      type: array
                      description: Secrets and ConfigMaps with values as YAML. Later ones override earlier ones.
                    mode:
                      description: 'Manage: the application follows the spec, and an add-on is watched and repaired. InstallOnce:
                        it is left alone after its first installation, for example to Argo CD or Flux. Remove: the objects
                        of an add-on are deleted, except CRDs, namespaces and volumes. Deleting the entry removes nothing.
                        Default: Manage.'
                      enum:
                      - Manage
                      - InstallOnce
                      - Remove
                      type: string
                    takeOver:
                      description: 'Lets this add-on adopt an installation that somebody else has made. It is unrelated to
                        the command take-over. Objects: it takes ownership of the Helm release and its objects. All: also
                        of shared CRDs and namespaces. Nothing is taken from a managed entry, Argo CD or Flux. Default: nothing,
                        and the change waits.'
                      enum:
                      - Objects
                      - All
                      type: string
                    deleteHooks:
                      description: 'Whether a chart''s pre-delete and post-delete hooks run when it is removed. They can destroy
                        volumes. Default: the removal of a chart that has such hooks waits for this field.'
                      enum:
                      - Run
                      - Skip
                      type: string
                    chart:
                      description: Further settings, if ref names a Helm chart.
                      properties:
                        namespace:
                          maxLength: 63
                          type: string
                          description: 'Namespace of the Helm release. Default: the name of the entry, which is also that
                            of the release.'
                          x-kubernetes-validations:
                          - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$")
                            message: must consist of lower-case letters, digits and '-', and begin and end with a letter or
                              digit
                        images:
                          description: Container images to pack in addition to those in the chart's pods, such as those that
                            an operator starts.
                          items:
                            maxLength: 512
                            minLength: 1
                            type: string
                          maxItems: 64
                          type: array
                        excludeImages:
                          description: Container images to leave out, with * for any text. Hosts pull them from their own
                            registries.
                          items:
                            maxLength: 512
                            minLength: 1
                            type: string
                          maxItems: 64
                          type: array
                      type: object
                  required:
                  - name
                  - ref
                  type: object
                  x-kubernetes-validations:
                  - message: recipe is only for the built-in images kubernetes:vX.Y.Z, cilium:vX.Y.Z, flannel:vX.Y.Z, kube-network-policies:vX.Y.Z,
                      local-path:vX.Y.Z, metallb:vX.Y.Z, metrics-server:vX.Y.Z, sealcluster:vX.Y.Z and traefik:vX.Y.Z
                    rule: '!has(self.recipe) || self.ref.startsWith(''kubernetes:v'') || self.ref.startsWith(''cilium:v'')
                      || self.ref.startsWith(''flannel:v'') || self.ref.startsWith(''kube-network-policies:v'') || self.ref.startsWith(''local-path:v'')
                      || self.ref.startsWith(''metallb:v'') || self.ref.startsWith(''metrics-server:v'') || self.ref.startsWith(''sealcluster:v'')
                      || self.ref.startsWith(''traefik:v'')'
                  - message: minimumVersions is only for the built-in image kubernetes:vX.Y.Z
                    rule: '!has(self.minimumVersions) || self.ref.startsWith(''kubernetes:v'')'
                maxItems: 64
                type: array
              pullSecretRefs:
                description: Secrets of type kubernetes.io/dockerconfigjson with credentials for the registries of the images.
                items:
                  description: Reference to a Secret.
                  properties:
                    name:
                      description: Name of the Secret, in the namespace of the SealCluster.
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                      - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                        message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                          or digit
                  required:
                  - name
                  type: object
                maxItems: 16
                type: array
              hosts:
                description: All hosts of the cluster. A host that you add joins the cluster. A host that you remove is drained,
                  removed from the cluster and cleaned.
                items:
                  description: 'Host of the cluster: its addresses and its roles.'
                  properties:
                    name:
                      description: Name of the host and of its Node, for control-plane hosts at most 52 characters. If you
                        change it, the host is removed from the cluster and joins again. You can reuse a name for another
                        machine once the previous machine has been released.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                        message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                          or digit
                    address:
                      description: IPv4 address or DNS name at which SealCluster reaches the host over SSH. A bastion resolves
                        the name if there is one.
                      maxLength: 253
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: must be an IPv4 address or a DNS name in lower case; for dual stack, a host also has the
                          field nodeIPv6
                        rule: 'isIP(self) ? ip(self).family() == 4 : self.matches(''^([a-z0-9]([-a-z0-9]*[a-z0-9])?[.])*[a-z]([-a-z0-9]*[a-z0-9])?$'')'
                    forwarded:
                      type: boolean
                      description: Whether address and port are forwarded to the host, as by a router. The address is then
                        only for SSH, like a DNS name, and hosts with different ports may share it.
                    nodeIP:
                      maxLength: 64
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: must be an IPv4 address, such as 10.0.0.11
                        rule: isIP(self) && ip(self).family() == 4
                      description: 'IPv4 address of the Node, at which the other hosts reach this host. Default: address;
                        if that is a DNS name or forwarded, the address at which the host was reached first. If it changes
                        for a joined host, the cluster follows.'
                    nodeIPv6:
                      maxLength: 64
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: must be an IPv6 address in its shortest notation, such as fd00::11, and not a link-local
                          one
                        rule: isIP(self) && ip(self).family() == 6 && ip.isCanonical(self) && ip(self).isGlobalUnicast()
                      description: 'IPv6 address of the Node, with dual stack. Default: a permanent one of the interface that
                        has nodeIP.'
                    roles:
                      description: control-plane, worker or both. With both, the Node has no control-plane taint and takes
                        ordinary pods; adding or removing worker changes only that taint. If you add or remove control-plane,
                        the host is removed from the cluster and joins again. Add registry to run the cluster's registry on
                        this host; if no host has this role, every control-plane host runs it. master and node are other spellings
                        of control-plane and worker.
                      items:
                        description: Role of a host in the cluster.
                        enum:
                        - control-plane
                        - worker
                        - registry
                        - master
                        - node
                        type: string
                      maxItems: 3
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    port:
                      maximum: 65535
                      minimum: 1
                      type: integer
                      description: 'Port of the SSH server. Default: spec.ssh.port.'
                    ssh:
                      description: SSH settings that differ from spec.ssh for this host.
                      properties:
                        user:
                          maxLength: 128
                          type: string
                          description: Overrides spec.ssh.user for this host.
                          x-kubernetes-validations:
                          - rule: self.matches("^[a-zA-Z0-9_][-a-zA-Z0-9_.@]*\\$?$")
                            message: 'must be a login name: letters, digits and ''_'', and after the first character also
                              ''-'', ''.'' and ''@'''
                        credentialsSecretRef:
                          description: Overrides spec.ssh.credentialsSecretRef for this host.
                          properties:
                            name:
                              description: Name of the Secret, in the namespace of the SealCluster.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                          required:
                          - name
                          type: object
                        hostKeys:
                          description: Overrides single fields of spec.ssh.hostKeys for this host.
                          properties:
                            policy:
                              description: Overrides spec.ssh.hostKeys.policy for this host.
                              enum:
                              - Strict
                              - TrustOnFirstUse
                              type: string
                            knownHostsSecretRef:
                              description: Overrides spec.ssh.hostKeys.knownHostsSecretRef for this host.
                              properties:
                                name:
                                  description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                    message: must consist of lower-case letters, digits, '-' and '.', and begin and end with
                                      a letter or digit
                                key:
                                  description: Key in the Secret or ConfigMap.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                    message: must consist of letters, digits, '-', '_' and '.'
                              required:
                              - key
                              - name
                              type: object
                          type: object
                        become:
                          description: Overrides single fields of spec.ssh.become for this host.
                          properties:
                            method:
                              description: Overrides spec.ssh.become.method for this host.
                              enum:
                              - Auto
                              - Sudo
                              - None
                              type: string
                          type: object
                        bastion:
                          description: Replaces all of spec.ssh.bastion for this host.
                          properties:
                            address:
                              description: IPv4 address or DNS name of the jump host.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                            port:
                              default: 22
                              description: 'Port of the SSH server on the jump host. Default: 22.'
                              maximum: 65535
                              minimum: 1
                              type: integer
                            user:
                              default: root
                              description: 'Login name on the jump host. Default: root.'
                              maxLength: 128
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-zA-Z0-9_][-a-zA-Z0-9_.@]*\\$?$")
                                message: 'must be a login name: letters, digits and ''_'', and after the first character also
                                  ''-'', ''.'' and ''@'''
                            credentialsSecretRef:
                              description: 'Secret with the credentials for the jump host, with the same keys as spec.ssh.credentialsSecretRef.
                                Default: the credentials of the host behind it.'
                              properties:
                                name:
                                  description: Name of the Secret, in the namespace of the SealCluster.
                                  maxLength: 253
                                  type: string
                                  x-kubernetes-validations:
                                  - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                    message: must consist of lower-case letters, digits, '-' and '.', and begin and end with
                                      a letter or digit
                              required:
                              - name
                              type: object
                            via:
                              items:
                                description: SSH jump host. Its host key is verified like those of the hosts.
                                properties:
                                  address:
                                    description: IPv4 address or DNS name of the jump host.
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                    type: string
                                  port:
                                    default: 22
                                    description: 'Port of the SSH server on the jump host. Default: 22.'
                                    maximum: 65535
                                    minimum: 1
                                    type: integer
                                  user:
                                    default: root
                                    description: 'Login name on the jump host. Default: root.'
                                    maxLength: 128
                                    pattern: ^[a-zA-Z0-9_][-a-zA-Z0-9_.@]*\$?$
                                    type: string
                                  credentialsSecretRef:
                                    description: 'Secret with the credentials for the jump host, with the same keys as spec.ssh.credentialsSecretRef.
                                      Default: the credentials of the host behind it.'
                                    properties:
                                      name:
                                        description: Name of the Secret, in the namespace of the SealCluster.
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                        type: string
                                    required:
                                    - name
                                    type: object
                                required:
                                - address
                                type: object
                              maxItems: 7
                              type: array
                              description: 'Jump hosts through which this one is reached, in the order of ssh''s ProxyJump:
                                SealCluster connects to the first one directly.'
                          required:
                          - address
                          type: object
                      type: object
                    env:
                      additionalProperties:
                        maxLength: 4096
                        type: string
                      description: Environment variables for image templates and scripts on this host. They override spec.env
                        and the images' variables.
                      maxProperties: 64
                      type: object
                    labels:
                      additionalProperties:
                        maxLength: 63
                        type: string
                      description: Labels of the Node. A label that you remove here is removed from the Node. Labels that
                        others set stay.
                      maxProperties: 64
                      type: object
                    taints:
                      items:
                        description: Taint of a Node.
                        properties:
                          key:
                            description: Key of the taint, such as dedicated or example.com/dedicated.
                            maxLength: 316
                            minLength: 1
                            type: string
                          value:
                            default: ''
                            description: 'Value of the taint. Default: empty.'
                            maxLength: 63
                            type: string
                          effect:
                            description: Effect on pods that do not tolerate the taint.
                            enum:
                            - NoSchedule
                            - PreferNoSchedule
                            - NoExecute
                            type: string
                        required:
                        - effect
                        - key
                        type: object
                      maxItems: 32
                      type: array
                      description: Taints of the Node, in addition to the control-plane taint that kubeadm sets. An empty
                        list also removes the control-plane taint. On a host with the role worker, and in a cluster with a
                        single host, kubeadm sets none.
                    kubelet:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      description: 'Fields of KubeletConfiguration for this host, merged over spec.kubeadm.kubelet: maps are
                        merged, and lists are replaced. A change restarts only this kubelet. Fields on which the cluster depends,
                        such as clusterDNS, are refused. Needs Kubernetes v1.30 or later.'
                    maintenance:
                      type: boolean
                      description: Whether the host is in maintenance mode. Its Node is cordoned and drained; then SealCluster
                        changes nothing on the host, and you can reboot it or power it off. Remove the field to end the maintenance.
                        It counts towards spec.rollout.maxUnavailable. More than half of the control-plane hosts must stay.
                    bmc:
                      description: The BMC that powers this host on and off, for `sealcluster power` and for fencing (spec.hostRepair).
                        It is used only after an identity check has shown that it is this host's own.
                      properties:
                        address:
                          description: IPv4 address or DNS name of the BMC, without https:// and without a path.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                          - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                            message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                              or digit
                        port:
                          default: 443
                          description: 'Port of its Redfish service. Default: 443.'
                          maximum: 65535
                          minimum: 1
                          type: integer
                        credentialsSecretRef:
                          description: Secret with the keys username and password. The account must be allowed to control
                            the power.
                          properties:
                            name:
                              description: Name of the Secret, in the namespace of the SealCluster.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                          required:
                          - name
                          type: object
                        caSecretRef:
                          description: Key of a Secret with the CA certificates (PEM) that verify the BMC's certificate. The
                            certificate must have address as a name.
                          properties:
                            name:
                              description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                            key:
                              description: Key in the Secret or ConfigMap.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                message: must consist of letters, digits, '-', '_' and '.'
                          required:
                          - key
                          - name
                          type: object
                        fingerprint:
                          maxLength: 95
                          type: string
                          description: SHA-256 fingerprint of the BMC's certificate, for one that is self-signed.
                          x-kubernetes-validations:
                          - rule: self.matches("^[0-9a-fA-F]{2}(:?[0-9a-fA-F]{2}){31}$")
                            message: 'must be the SHA-256 fingerprint of a certificate: 64 hexadecimal digits, with or without
                              colons'
                        direct:
                          type: boolean
                          description: 'Whether to connect to the BMC directly although the host has a bastion. Default: through
                            the host''s bastion, if it has one.'
                        system:
                          maxLength: 300
                          type: string
                          description: 'Path of the Redfish system that is this host, such as /redfish/v1/Systems/1. Set it
                            only if neither UUID nor serial number proves that: a wrong one powers off another machine. It
                            is refused if the UUIDs contradict it.'
                          x-kubernetes-validations:
                          - rule: self.matches("^/[!-~]+$")
                            message: must be the path of a Redfish system, such as /redfish/v1/Systems/1
                        legacyCiphers:
                          type: boolean
                          description: Whether to also accept TLS 1.2 ciphers with SHA-1 or without forward secrecy, and keys
                            of 1024 bits, as old firmware needs.
                      required:
                      - address
                      - credentialsSecretRef
                      type: object
                      x-kubernetes-validations:
                      - message: needs exactly one of caSecretRef and fingerprint, so that the password goes to no other server
                        rule: has(self.caSecretRef) != has(self.fingerprint)
                  required:
                  - address
                  - name
                  - roles
                  type: object
                  x-kubernetes-map-type: atomic
                  x-kubernetes-validations:
                  - fieldPath: .roles
                    message: needs control-plane, worker or both, each once; registry only in addition
                    rule: self.roles.exists_one(r, r != 'registry') || (self.roles.exists_one(r, r in ['control-plane', 'master'])
                      && self.roles.exists_one(r, r in ['worker', 'node']))
                maxItems: 2000
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              ssh:
                description: How SealCluster connects to the hosts.
                properties:
                  user:
                    default: root
                    description: 'Login name on the hosts. Default: root.'
                    maxLength: 128
                    type: string
                    x-kubernetes-validations:
                    - rule: self.matches("^[a-zA-Z0-9_][-a-zA-Z0-9_.@]*\\$?$")
                      message: 'must be a login name: letters, digits and ''_'', and after the first character also ''-'',
                        ''.'' and ''@'''
                  port:
                    default: 22
                    description: 'Port of the SSH servers on the hosts. Default: 22.'
                    maximum: 65535
                    minimum: 1
                    type: integer
                  credentialsSecretRef:
                    description: 'Secret with the login credentials: the key ssh-privatekey (with passphrase and ssh-certificate
                      if needed), the key password, or both. The key become-password holds the password for sudo if it differs.
                      The operator requires this field; the CLI can use your own SSH keys instead.'
                    properties:
                      name:
                        description: Name of the Secret, in the namespace of the SealCluster.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                          message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                            or digit
                    required:
                    - name
                    type: object
                  hostKeys:
                    description: How host keys are verified.
                    properties:
                      policy:
                        description: 'Which host keys to accept. Strict: keys that knownHostsSecretRef lists, keys signed
                          by a CA listed there, and keys recorded earlier. TrustOnFirstUse: also the key that a new host shows
                          on the first connection, which is then recorded. Both refuse a changed key. Default: Strict.'
                        enum:
                        - Strict
                        - TrustOnFirstUse
                        type: string
                        default: Strict
                      knownHostsSecretRef:
                        description: Key of a Secret with host keys in OpenSSH's known_hosts format. @cert-authority lines
                          are supported.
                        properties:
                          name:
                            description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                          key:
                            description: Key in the Secret or ConfigMap.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[-._a-zA-Z0-9]+$")
                              message: must consist of letters, digits, '-', '_' and '.'
                        required:
                        - key
                        - name
                        type: object
                    type: object
                    default: {}
                  become:
                    description: How the login user becomes root.
                    properties:
                      method:
                        description: 'How to become root. Auto: with sudo, unless the user is root. Sudo: always with sudo.
                          None: not at all, so the user must be root. If sudo asks for a password, SealCluster uses the key
                          become-password of the credentials Secret, or else its key password. Default: Auto.'
                        enum:
                        - Auto
                        - Sudo
                        - None
                        type: string
                        default: Auto
                    type: object
                    default: {}
                  bastion:
                    description: 'Jump host through which SealCluster connects to the hosts. Default: a direct connection.'
                    properties:
                      address:
                        description: IPv4 address or DNS name of the jump host.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                          message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                            or digit
                      port:
                        default: 22
                        description: 'Port of the SSH server on the jump host. Default: 22.'
                        maximum: 65535
                        minimum: 1
                        type: integer
                      user:
                        default: root
                        description: 'Login name on the jump host. Default: root.'
                        maxLength: 128
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[a-zA-Z0-9_][-a-zA-Z0-9_.@]*\\$?$")
                          message: 'must be a login name: letters, digits and ''_'', and after the first character also ''-'',
                            ''.'' and ''@'''
                      credentialsSecretRef:
                        description: 'Secret with the credentials for the jump host, with the same keys as spec.ssh.credentialsSecretRef.
                          Default: the credentials of the host behind it.'
                        properties:
                          name:
                            description: Name of the Secret, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                        required:
                        - name
                        type: object
                      via:
                        items:
                          description: SSH jump host. Its host key is verified like those of the hosts.
                          properties:
                            address:
                              description: IPv4 address or DNS name of the jump host.
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                              type: string
                            port:
                              default: 22
                              description: 'Port of the SSH server on the jump host. Default: 22.'
                              maximum: 65535
                              minimum: 1
                              type: integer
                            user:
                              default: root
                              description: 'Login name on the jump host. Default: root.'
                              maxLength: 128
                              pattern: ^[a-zA-Z0-9_][-a-zA-Z0-9_.@]*\$?$
                              type: string
                            credentialsSecretRef:
                              description: 'Secret with the credentials for the jump host, with the same keys as spec.ssh.credentialsSecretRef.
                                Default: the credentials of the host behind it.'
                              properties:
                                name:
                                  description: Name of the Secret, in the namespace of the SealCluster.
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                  type: string
                              required:
                              - name
                              type: object
                          required:
                          - address
                          type: object
                        maxItems: 7
                        type: array
                        description: 'Jump hosts through which this one is reached, in the order of ssh''s ProxyJump: SealCluster
                          connects to the first one directly.'
                    required:
                    - address
                    type: object
                type: object
                default: {}
              installPackages:
                type: boolean
                description: 'Whether to install the packages that preflight finds missing on a new host, with apt-get, dnf
                  or zypper. Nothing is upgraded or removed, and the packages stay when the host is released. Default: no,
                  but the command line asks on a terminal.'
              hostScripts:
                items:
                  description: Script that prepares hosts, such as with a data disk, a driver or a proxy. It runs as root,
                    with the interpreter of its shebang or else with bash, and must be safe to repeat.
                  properties:
                    name:
                      description: Name of the script. Under a new name, it runs again.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$")
                        message: must consist of lower-case letters, digits and '-', and begin and end with a letter or digit
                    hostSelector:
                      additionalProperties:
                        maxLength: 63
                        type: string
                        nullable: true
                      maxProperties: 64
                      type: object
                      description: 'Labels that a host must all have in spec.hosts to get the script, as in a nodeSelector.
                        Labels that only its Node has do not count. Default: all hosts.'
                      nullable: true
                    script:
                      maxLength: 65536
                      type: string
                      description: 'Text of the script, at most 65536 characters. To ask for a reboot, it creates the file
                        /run/sealcluster-reboot. Use scriptFrom for secrets: everybody who can read the SealCluster can read
                        this text.'
                    scriptFrom:
                      description: Secret or ConfigMap with the text of the script.
                      properties:
                        secretKeyRef:
                          description: Key of a Secret. Only root can read the resulting file on the hosts.
                          properties:
                            name:
                              description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                            key:
                              description: Key in the Secret or ConfigMap.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                message: must consist of letters, digits, '-', '_' and '.'
                          required:
                          - key
                          - name
                          type: object
                        configMapKeyRef:
                          description: Key of a ConfigMap.
                          properties:
                            name:
                              description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                            key:
                              description: Key in the Secret or ConfigMap.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                message: must consist of letters, digits, '-', '_' and '.'
                          required:
                          - key
                          - name
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: needs exactly one of secretKeyRef and configMapKeyRef
                        rule: has(self.secretKeyRef) != has(self.configMapKeyRef)
                    env:
                      additionalProperties:
                        maxLength: 4096
                        type: string
                      maxProperties: 64
                      type: object
                      description: Environment variables for the script. It runs again when they change.
                    timeout:
                      default: 30m
                      description: 'How long the script may run on a host. Numbers with units, such as 1h30m: y (365 days),
                        w, d, h, m (minutes) or s. Default: 30m.'
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                        message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s, more
                          than zero'
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: needs exactly one of script and scriptFrom
                    rule: has(self.script) != has(self.scriptFrom)
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                description: Scripts that prepare hosts, run in this order. A new host runs them before Kubernetes is installed.
                  A host that has joined is drained for a script that is new or has changed, under the rules of spec.rollout.
                  Removing a script undoes nothing.
              env:
                additionalProperties:
                  maxLength: 4096
                  type: string
                description: Environment variables for image templates and scripts on every host. They override the images'
                  variables. The env of a host overrides them.
                maxProperties: 64
                type: object
              configs:
                description: Changes to files of the images, applied in this order.
                items:
                  description: Change to a file of the images, made before the file is sent to the hosts.
                  properties:
                    path:
                      description: Path of the file, relative to the root of the image. It must not start with a dot, or contain
                        . or .. as a part. Files in registry/ cannot be changed.
                      maxLength: 512
                      type: string
                      x-kubernetes-validations:
                      - rule: self.matches("^[-a-zA-Z0-9_+@][-a-zA-Z0-9_.+@]*(/\\.?[-a-zA-Z0-9_+@][-a-zA-Z0-9_.+@]*)*$")
                        message: must be a path inside the image, such as etc/config.toml, without spaces, '..' or a leading
                          '/' or '.'
                    match:
                      maxLength: 63
                      type: string
                      description: 'Name of the image to change, from spec.images. Default: all images.'
                      x-kubernetes-validations:
                      - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$")
                        message: must consist of lower-case letters, digits and '-', and begin and end with a letter or digit
                    strategy:
                      description: 'How the data changes the file. merge: deep-merges YAML maps. override: replaces the file.
                        insert: adds the data at the beginning. append: adds the data at the end. Default: override.'
                      enum:
                      - merge
                      - override
                      - insert
                      - append
                      type: string
                      default: override
                    data:
                      maxLength: 65536
                      type: string
                      description: 'Text to use, at most 65536 characters. Use dataFrom for secrets: everybody who can read
                        the SealCluster can read data.'
                    dataFrom:
                      description: Secret or ConfigMap that holds the text. Use it instead of data.
                      properties:
                        secretKeyRef:
                          description: Key of a Secret. Only root can read the resulting file on the hosts.
                          properties:
                            name:
                              description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                            key:
                              description: Key in the Secret or ConfigMap.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                message: must consist of letters, digits, '-', '_' and '.'
                          required:
                          - key
                          - name
                          type: object
                        configMapKeyRef:
                          description: Key of a ConfigMap.
                          properties:
                            name:
                              description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                            key:
                              description: Key in the Secret or ConfigMap.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                message: must consist of letters, digits, '-', '_' and '.'
                          required:
                          - key
                          - name
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: needs exactly one of secretKeyRef and configMapKeyRef
                        rule: has(self.secretKeyRef) != has(self.configMapKeyRef)
                  required:
                  - path
                  type: object
                  x-kubernetes-validations:
                  - message: needs exactly one of data and dataFrom
                    rule: has(self.data) != has(self.dataFrom)
                maxItems: 128
                type: array
              network:
                description: Networks of pods and Services.
                properties:
                  podSubnet:
                    maxLength: 64
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'must be one IPv4 network without host bits, such as 10.96.0.0/16: IPv6 alone is not supported,
                        and dual stack has the fields podSubnetIPv6 and serviceSubnetIPv6'
                      rule: isCIDR(self) && cidr(self).ip().family() == 4 && cidr(self) == cidr(self).masked()
                    description: 'IPv4 network of the pods. Each Node gets a /24 of it by default. If it is absent, a cluster
                      keeps the network that it has, and a new one gets 10.72.0.0/13, or another /13 if the spec uses addresses
                      of that. status.network shows it. Cannot be changed once the first host is being set up: nodes and pods
                      have addresses from it.'
                  serviceSubnet:
                    maxLength: 64
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: 'must be one IPv4 network without host bits, such as 10.96.0.0/16: IPv6 alone is not supported,
                        and dual stack has the fields podSubnetIPv6 and serviceSubnetIPv6'
                      rule: isCIDR(self) && cidr(self).ip().family() == 4 && cidr(self) == cidr(self).masked()
                    description: 'IPv4 network of the Services, between /12 and /28. If it is absent, a cluster keeps the
                      network that it has, and a new one gets 10.96.0.0/16, or another /16 if the spec uses addresses of that.
                      status.network shows it. Cannot be changed once the first host is being set up: Services have addresses
                      from it.'
                  podSubnetIPv6:
                    maxLength: 64
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must be one IPv6 network without host bits in its shortest notation, such as fd00:96::/112
                      rule: isCIDR(self) && cidr(self).ip().family() == 6 && cidr(self).ip().isGlobalUnicast() && string(cidr(self).masked())
                        == self
                    description: 'IPv6 network of the pods, between /48 and /64, such as fd00:64::/56. Each Node gets a /64
                      of it by default. Together with serviceSubnetIPv6 it makes the cluster dual stack, with IPv4 first.
                      Cannot be changed once the first host is being set up: nodes and pods have addresses from it.'
                  serviceSubnetIPv6:
                    maxLength: 64
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must be one IPv6 network without host bits in its shortest notation, such as fd00:96::/112
                      rule: isCIDR(self) && cidr(self).ip().family() == 6 && cidr(self).ip().isGlobalUnicast() && string(cidr(self).masked())
                        == self
                    description: 'IPv6 network of the Services, between /108 and /124, such as fd00:96::/112. Cannot be changed
                      once the first host is being set up: Services have addresses from it.'
                  dnsDomain:
                    default: cluster.local
                    description: 'DNS domain of the Services. Cannot be changed once the first host is being set up: kubelets
                      and certificates of the cluster contain it. Default: cluster.local.'
                    maxLength: 253
                    type: string
                    x-kubernetes-validations:
                    - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                      message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter or
                        digit
                  proxyMode:
                    description: 'Mode of kube-proxy. Auto: ipvs if the kernel of every host supports it and Kubernetes is
                      older than v1.35, otherwise iptables. nftables needs Kubernetes v1.29 or later. A change restarts kube-proxy
                      on all hosts. Default: Auto.'
                    enum:
                    - Auto
                    - ipvs
                    - nftables
                    - iptables
                    type: string
                    default: Auto
                type: object
                default: {}
              endpoint:
                description: Addresses of the control plane, for the hosts and for clients outside the cluster.
                properties:
                  host:
                    maxLength: 253
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must be a DNS name in lower case or an IPv4 address, without https://, without a port, and
                        without spaces or a final dot
                      rule: 'isIP(self) ? ip(self).family() == 4 : self.matches(''^([a-z0-9]([-a-z0-9]*[a-z0-9])?[.])*[a-z]([-a-z0-9]*[a-z0-9])?$'')'
                    description: Your own DNS name or IPv4 address for the API, such as that of a load balancer. Once it answers
                      at `port` with the cluster's CA, the kubeconfig, the status and Argo CD use it.
                  domain:
                    default: apiserver.cluster.local
                    description: 'DNS name of the control plane inside the cluster. Every host resolves it through /etc/hosts,
                      so it must not be a host''s name. Cannot be changed once the first host is being set up: certificates
                      and kubeconfig files of the cluster contain it. Default: apiserver.cluster.local.'
                    maxLength: 253
                    type: string
                    x-kubernetes-validations:
                    - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                      message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter or
                        digit
                  port:
                    default: 6443
                    description: 'Port of the API servers and of the load balancer in front of them. An external load balancer
                      must listen on it too. Cannot be changed once the first host is being set up: certificates and kubeconfig
                      files of the cluster contain it. Default: 6443.'
                    maximum: 65535
                    minimum: 1
                    type: integer
                  address:
                    maxLength: 64
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must be an IPv4 address, such as 10.0.0.11
                      rule: isIP(self) && ip(self).family() == 4
                    description: 'Floating VIP for a highly available (HA) control plane: an IPv4 address for clients outside
                      the cluster. It fails over within seconds. It must be unused, and in a network of every control-plane
                      host. It needs ARP, which most public clouds ignore.'
                  vip:
                    default: 10.103.97.2
                    description: 'Not for kubectl and other clients: see host and address. This IPv4 address exists only inside
                      each worker, where lvscare balances it over the API servers. With loadBalancer External: the address
                      of your load balancer. Cannot be changed once the first host is being set up: certificates and kubeconfig
                      files of the cluster contain it. Default: 10.103.97.2.'
                    maxLength: 64
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must be an IPv4 address, such as 10.0.0.11
                      rule: isIP(self) && ip(self).family() == 4
                  loadBalancer:
                    description: 'Load balancer that runs on each worker and leads to the API servers. Auto: lvscare if the
                      kernel of the worker supports IPVS and an image provides lvscare, otherwise haproxy. External: you provide
                      the load balancer. Default: Auto.'
                    enum:
                    - Auto
                    - lvscare
                    - haproxy
                    - External
                    type: string
                    default: Auto
                  loadBalancerImage:
                    maxLength: 1024
                    minLength: 1
                    type: string
                    description: 'Container image of the load balancer on the workers. Default: the one that the cluster images
                      provide.'
                type: object
                default: {}
              registry:
                description: Container registry inside the cluster.
                properties:
                  domain:
                    default: sealos.hub
                    description: 'DNS name of the registry. Every host resolves it through /etc/hosts. Cannot be changed once
                      the first host is being set up: container runtimes and image references of the cluster contain it. Default:
                      sealos.hub.'
                    maxLength: 253
                    type: string
                    x-kubernetes-validations:
                    - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                      message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter or
                        digit
                  port:
                    default: 5000
                    description: 'Port of the registry in the names of its images, and for pushes. Cannot be changed once
                      the first host is being set up: container runtimes and image references of the cluster contain it. Default:
                      5000.'
                    maximum: 65535
                    minimum: 1
                    type: integer
                  pullPort:
                    maximum: 65535
                    minimum: 1
                    type: integer
                    description: 'Port at which hosts pull over TLS, from recipe 5 of the built-in Kubernetes on. Default:
                      5003, or the next port that the spec does not use. If you change it later, pulls fail until the hosts
                      have followed.'
                  push:
                    description: 'Who can push to `port`, over plain HTTP, with the login of the Secret NAME-registry. Default:
                      only the registry host itself, at 127.0.0.1, as through an SSH tunnel. Open: other machines too. Closed:
                      nobody, and other logins are deleted. The port is open until all hosts pull over TLS.'
                    enum:
                    - Open
                    - Closed
                    type: string
                  distribution:
                    description: 'How the content of the images reaches the hosts. Sync: SealCluster sends the registry host
                      only the content that it lacks, and the other hosts download the root file system from there. Copy:
                      SealCluster sends the complete registry content, blob by blob, and the root file system to every host,
                      all over SSH. Default: Sync.'
                    enum:
                    - Sync
                    - Copy
                    type: string
                    default: Sync
                type: object
                default: {}
              registries:
                items:
                  description: Registry of container images, as hosts reach it.
                  properties:
                    credentialsSecretRef:
                      description: Secret with the keys username and password. Every pod of the cluster can pull with this
                        login.
                      properties:
                        name:
                          description: Name of the Secret, in the namespace of the SealCluster.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                          - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                            message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                              or digit
                      required:
                      - name
                      type: object
                    caFrom:
                      description: Secret or ConfigMap with the CA certificates (PEM) to trust for this server.
                      properties:
                        secretKeyRef:
                          description: Key of a Secret. Only root can read the resulting file on the hosts.
                          properties:
                            name:
                              description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                            key:
                              description: Key in the Secret or ConfigMap.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                message: must consist of letters, digits, '-', '_' and '.'
                          required:
                          - key
                          - name
                          type: object
                        configMapKeyRef:
                          description: Key of a ConfigMap.
                          properties:
                            name:
                              description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a
                                  letter or digit
                            key:
                              description: Key in the Secret or ConfigMap.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                              - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                message: must consist of letters, digits, '-', '_' and '.'
                          required:
                          - key
                          - name
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: needs exactly one of secretKeyRef and configMapKeyRef
                        rule: has(self.secretKeyRef) != has(self.configMapKeyRef)
                    name:
                      description: The registry as image names have it, such as docker.io or git.example:5050.
                      maxLength: 260
                      type: string
                      x-kubernetes-validations:
                      - rule: self.matches("^[a-z0-9]([-a-z0-9.]*[a-z0-9])?(:[0-9]{1,5})?$")
                        message: must be a registry as in image names, such as docker.io or git.example:5050
                    plainHttp:
                      default: false
                      description: 'Whether the registry itself is reached without TLS. Default: false.'
                      type: boolean
                    mirrors:
                      description: Mirrors, in the order in which hosts try them.
                      items:
                        description: Server that hosts ask before the registry itself.
                        properties:
                          credentialsSecretRef:
                            description: Secret with the keys username and password. Every pod of the cluster can pull with
                              this login.
                            properties:
                              name:
                                description: Name of the Secret, in the namespace of the SealCluster.
                                maxLength: 253
                                type: string
                                x-kubernetes-validations:
                                - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                  message: must consist of lower-case letters, digits, '-' and '.', and begin and end with
                                    a letter or digit
                            required:
                            - name
                            type: object
                          caFrom:
                            description: Secret or ConfigMap with the CA certificates (PEM) to trust for this server.
                            properties:
                              secretKeyRef:
                                description: Key of a Secret. Only root can read the resulting file on the hosts.
                                properties:
                                  name:
                                    description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                                    maxLength: 253
                                    type: string
                                    x-kubernetes-validations:
                                    - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                      message: must consist of lower-case letters, digits, '-' and '.', and begin and end
                                        with a letter or digit
                                  key:
                                    description: Key in the Secret or ConfigMap.
                                    maxLength: 253
                                    type: string
                                    x-kubernetes-validations:
                                    - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                      message: must consist of letters, digits, '-', '_' and '.'
                                required:
                                - key
                                - name
                                type: object
                              configMapKeyRef:
                                description: Key of a ConfigMap.
                                properties:
                                  name:
                                    description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                                    maxLength: 253
                                    type: string
                                    x-kubernetes-validations:
                                    - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                                      message: must consist of lower-case letters, digits, '-' and '.', and begin and end
                                        with a letter or digit
                                  key:
                                    description: Key in the Secret or ConfigMap.
                                    maxLength: 253
                                    type: string
                                    x-kubernetes-validations:
                                    - rule: self.matches("^[-._a-zA-Z0-9]+$")
                                      message: must consist of letters, digits, '-', '_' and '.'
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: needs exactly one of secretKeyRef and configMapKeyRef
                              rule: has(self.secretKeyRef) != has(self.configMapKeyRef)
                          url:
                            description: URL of the mirror. A path is the beginning of the names of its repositories, such
                              as a project of Harbor.
                            maxLength: 512
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^https?://[a-z0-9]([-a-z0-9.]*[a-z0-9])?(:[0-9]{1,5})?(/[-a-zA-Z0-9._]+)*/?$")
                              message: must be a URL such as https://mirror.example
                        required:
                        - url
                        type: object
                      maxItems: 8
                      type: array
                  required:
                  - name
                  type: object
                maxItems: 32
                type: array
                description: Mirrors, CAs and credentials with which the hosts pull the container images of workloads. A change
                  reaches all hosts at once, without a drain.
              kubeadm:
                description: Your own kubeadm, kubelet and kube-proxy configuration, merged over SealCluster's defaults.
                properties:
                  cluster:
                    description: 'ClusterConfiguration of kubeadm. A change is applied to one control-plane host after another.
                      Once the cluster is initialised, only these can be changed in etcd: serverCertSANs, peerCertSANs, and
                      the flags quota-backend-bytes, heartbeat-interval, election-timeout and listen-metrics-urls.'
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  init:
                    description: InitConfiguration of kubeadm, for the first control-plane host. Once the cluster is initialised,
                      only nodeRegistration.kubeletExtraArgs and patches can be changed, which restarts that host's kubelet.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  join:
                    description: JoinConfiguration of kubeadm, for all other hosts. A change of nodeRegistration.kubeletExtraArgs
                      or patches restarts the kubelet on one host after another. New taints, and flags that a joined host
                      cannot follow, are refused. The other fields only steer a join.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  kubelet:
                    description: KubeletConfiguration for all hosts. A change restarts the kubelet on one host after another.
                      A host is drained first if the change leaves less room for its pods.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  kubeProxy:
                    description: KubeProxyConfiguration for all hosts. A change restarts kube-proxy on all hosts.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                type: object
                default: {}
              apiServer:
                description: The API server's files for authentication (OIDC), the audit log and admission, from Secrets or
                  ConfigMaps.
                properties:
                  authenticationFrom:
                    description: Secret or ConfigMap with an AuthenticationConfiguration, for logins with OIDC. Needs Kubernetes
                      v1.30 or newer.
                    properties:
                      secretKeyRef:
                        description: Key of a Secret. Only root can read the resulting file on the hosts.
                        properties:
                          name:
                            description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                          key:
                            description: Key in the Secret or ConfigMap.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[-._a-zA-Z0-9]+$")
                              message: must consist of letters, digits, '-', '_' and '.'
                        required:
                        - key
                        - name
                        type: object
                      configMapKeyRef:
                        description: Key of a ConfigMap.
                        properties:
                          name:
                            description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                          key:
                            description: Key in the Secret or ConfigMap.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[-._a-zA-Z0-9]+$")
                              message: must consist of letters, digits, '-', '_' and '.'
                        required:
                        - key
                        - name
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: needs exactly one of secretKeyRef and configMapKeyRef
                      rule: has(self.secretKeyRef) != has(self.configMapKeyRef)
                  auditPolicyFrom:
                    description: Secret or ConfigMap with the Policy of the audit log. It replaces the policy of the image
                      or of SealCluster.
                    properties:
                      secretKeyRef:
                        description: Key of a Secret. Only root can read the resulting file on the hosts.
                        properties:
                          name:
                            description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                          key:
                            description: Key in the Secret or ConfigMap.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[-._a-zA-Z0-9]+$")
                              message: must consist of letters, digits, '-', '_' and '.'
                        required:
                        - key
                        - name
                        type: object
                      configMapKeyRef:
                        description: Key of a ConfigMap.
                        properties:
                          name:
                            description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                          key:
                            description: Key in the Secret or ConfigMap.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[-._a-zA-Z0-9]+$")
                              message: must consist of letters, digits, '-', '_' and '.'
                        required:
                        - key
                        - name
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: needs exactly one of secretKeyRef and configMapKeyRef
                      rule: has(self.secretKeyRef) != has(self.configMapKeyRef)
                  admissionFrom:
                    description: Secret or ConfigMap with an AdmissionConfiguration, for example with the defaults of Pod
                      Security.
                    properties:
                      secretKeyRef:
                        description: Key of a Secret. Only root can read the resulting file on the hosts.
                        properties:
                          name:
                            description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                          key:
                            description: Key in the Secret or ConfigMap.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[-._a-zA-Z0-9]+$")
                              message: must consist of letters, digits, '-', '_' and '.'
                        required:
                        - key
                        - name
                        type: object
                      configMapKeyRef:
                        description: Key of a ConfigMap.
                        properties:
                          name:
                            description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                          key:
                            description: Key in the Secret or ConfigMap.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[-._a-zA-Z0-9]+$")
                              message: must consist of letters, digits, '-', '_' and '.'
                        required:
                        - key
                        - name
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: needs exactly one of secretKeyRef and configMapKeyRef
                      rule: has(self.secretKeyRef) != has(self.configMapKeyRef)
                type: object
              certificates:
                description: Lifetime and names of the control plane's certificates.
                properties:
                  validity:
                    default: 10y
                    description: 'Lifetime of certificates issued from now on, at most caValidity. They are renewed after
                      two thirds of it. Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s. Default:
                      10y.'
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                      message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s, more
                        than zero'
                  caValidity:
                    default: 100y
                    description: 'Lifetime of the CAs that SealCluster creates. Numbers with units, such as 1h30m: y (365
                      days), w, d, h, m (minutes) or s. Cannot be changed once the first host is being set up: the CAs were
                      created with it. Default: 100y.'
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                      message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s, more
                        than zero'
                  extraSANs:
                    description: Additional DNS names, in lower case, and IPv4 addresses (subject alternative names) in the
                      API servers' certificates. New ones are applied at once.
                    items:
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                      - rule: self.matches("^(\\*\\.)?[a-zA-Z0-9]([-a-zA-Z0-9.]*[a-zA-Z0-9])?$")
                        message: must be an IPv4 address or a DNS name, such as api.example.com or *.example.com
                    maxItems: 64
                    type: array
                  caSecretRef:
                    description: 'Secret with your own CA for Kubernetes: its certificate and issuers in tls.crt, and its
                      key in tls.key. It takes effect when the cluster is created, and when its CAs are rotated. Default:
                      SealCluster creates the CA.'
                    properties:
                      name:
                        description: Name of the Secret, in the namespace of the SealCluster.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                          message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                            or digit
                    required:
                    - name
                    type: object
                  etcdSecretRef:
                    description: Secret with your own CA for etcd, in the form of caSecretRef. It must be a separate CA.
                    properties:
                      name:
                        description: Name of the Secret, in the namespace of the SealCluster.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                          message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                            or digit
                    required:
                    - name
                    type: object
                  proxySecretRef:
                    description: Secret with your own CA for the front proxy, in the form of caSecretRef. It must be a separate
                      CA.
                    properties:
                      name:
                        description: Name of the Secret, in the namespace of the SealCluster.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                          message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                            or digit
                    required:
                    - name
                    type: object
                type: object
                default: {}
              etcd:
                description: Snapshots of the cluster's etcd, and backups of the cluster in an S3 store.
                properties:
                  snapshots:
                    description: Snapshots of etcd on the disks of the control-plane hosts.
                    properties:
                      interval:
                        default: 6h
                        description: 'Time between two snapshots of a control-plane host. Numbers with units, such as 1h30m:
                          y (365 days), w, d, h, m (minutes) or s. Default: 6h.'
                        maxLength: 32
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                          message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s, more
                            than zero'
                      keep:
                        default: 5
                        description: 'Number of newest snapshots that each control-plane host keeps. It also keeps one for
                          each day of the last week, while its disk has room. Default: 5.'
                        maximum: 100
                        minimum: 1
                        type: integer
                    type: object
                    default: {}
                  backup:
                    description: 'Copies of these snapshots outside of the cluster, with everything else that is needed to
                      restore it. Default: none.'
                    properties:
                      endpoint:
                        description: URL of the S3 server, such as https://s3.example.com. Any compatible server works.
                        maxLength: 253
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^https?://[a-zA-Z0-9]([-.a-zA-Z0-9]*[a-zA-Z0-9])?(:[0-9]{1,5})?/?$")
                          message: must be a URL without a path, such as https://s3.example.com
                      bucket:
                        description: Name of the bucket. It must exist.
                        maxLength: 63
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[a-z0-9][-.a-z0-9]{1,61}[a-z0-9]$")
                          message: must consist of 3 to 63 lower-case letters, digits, '-' and '.'
                      addressingStyle:
                        description: 'Path: ENDPOINT/BUCKET. VirtualHost: BUCKET.ENDPOINT, which Alibaba''s OSS and Tencent''s
                          COS demand. Default: Path.'
                        enum:
                        - Path
                        - VirtualHost
                        type: string
                      prefix:
                        default: ''
                        description: 'Folder in the bucket. Several clusters may share it: each one has a folder of its own
                          inside.'
                        maxLength: 256
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^([-._a-zA-Z0-9]+(/[-._a-zA-Z0-9]+)*)?$")
                          message: must be a path such as backups/clusters, without '/' at its start or end
                      region:
                        default: us-east-1
                        description: 'Region of the bucket. Most servers of your own accept the default. Default: us-east-1.'
                        maxLength: 64
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[-a-zA-Z0-9]+$")
                          message: must consist of letters, digits and '-'
                      credentialsSecretRef:
                        description: Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
                        properties:
                          name:
                            description: Name of the Secret, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                        required:
                        - name
                        type: object
                      caSecretRef:
                        description: Key of a Secret with CA certificates (PEM) to trust for the endpoint, in addition to
                          the system's.
                        properties:
                          name:
                            description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                          key:
                            description: Key in the Secret or ConfigMap.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[-._a-zA-Z0-9]+$")
                              message: must consist of letters, digits, '-', '_' and '.'
                        required:
                        - key
                        - name
                        type: object
                      recipients:
                        description: 'The classic age public keys (age1…, not age1pq1…) for which backups are encrypted. Each
                          of their private keys opens a backup. Keep these outside of the cluster: SealCluster never needs
                          them.'
                        items:
                          maxLength: 2048
                          type: string
                          x-kubernetes-validations:
                          - rule: self.matches("^age1[02-9ac-hj-np-z]{58}$")
                            message: 'must be a classic age public key (age1…), not a post-quantum one (age1pq1…): make one
                              with age-keygen -pq=false'
                        maxItems: 16
                        minItems: 1
                        type: array
                      keep:
                        default: 30
                        description: 'Number of newest backups to keep, beside one for each day of the last week. Others are
                          deleted after a new one was stored. Default: 30.'
                        maximum: 1000
                        minimum: 1
                        type: integer
                      maxAge:
                        maxLength: 32
                        type: string
                        description: 'Also delete backups that are older than the newest one by more than this time, even
                          daily ones. Default: no limit.'
                        x-kubernetes-validations:
                        - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                          message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s, more
                            than zero'
                    required:
                    - bucket
                    - credentialsSecretRef
                    - endpoint
                    - recipients
                    type: object
                  automaticBackups:
                    type: boolean
                    description: 'Keep the newest backups, encrypted and signed, on up to two workers and in the state directory
                      of the CLI. A lost control plane is rebuilt from them. False deletes them. Default: true.'
                type: object
                default: {}
              rollout:
                description: How hosts are drained, updated and removed from the cluster.
                properties:
                  maxUnavailable:
                    default: 1
                    description: 'Maximum number of hosts that are drained at the same time, control-plane hosts included:
                      a number, or a percentage of the number of workers, rounded down to at least one host. Hosts that are
                      down, or have left to join again, count too. Default: 1.'
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: must be a number from 1 to 2000 without quotes, or a percentage from 1% to 100%
                      rule: 'type(self) == int ? self >= 1 && self <= 2000 : self.matches(''^(100|[1-9][0-9]?)%$'')'
                  topologyKey:
                    maxLength: 317
                    minLength: 1
                    type: string
                    description: 'A label that every worker has in spec.hosts, such as its rack. Only workers with one value
                      of it are out of service at a time, up to maxUnavailable. They pass the gates together, so replicas
                      of your storage must be spread over its values. Default: hosts with different values of topology.kubernetes.io/zone
                      are not drained at the same time.'
                  drain:
                    description: How Nodes are drained.
                    properties:
                      timeout:
                        default: 5m
                        description: 'How long evictions may fail before manual action is requested (reason DrainBlocked).
                          SealCluster keeps retrying. Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes)
                          or s. Default: 5m.'
                        maxLength: 32
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                          message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s, more
                            than zero'
                      deleteEmptyDirData:
                        default: true
                        description: 'Whether to evict pods with emptyDir volumes, whose data is then lost. If false, such
                          pods block the drain. Default: true.'
                        type: boolean
                      force:
                        default: false
                        description: 'Whether to evict pods that no controller will recreate. If false, such pods block the
                          drain. Default: false.'
                        type: boolean
                    type: object
                    default: {}
                  gates:
                    items:
                      description: A built-in gate, or objects of the cluster and what must be true of each of them. A gate
                        that selects nothing, or cannot be read, is closed.
                      properties:
                        builtIn:
                          description: 'Applications: tunes the gate that every cluster has. The workloads that had pods on
                            the hosts of a rollout must be as available as before. Otherwise no further host is drained for
                            its update, and the cluster is not Ready. Besides it, the entry can only have settle and enabled.'
                          enum:
                          - Applications
                          type: string
                        enabled:
                          type: boolean
                          description: 'With builtIn: false turns that gate off. A drain still keeps the last working pod
                            of a workload with several replicas. Default: true.'
                        apiVersion:
                          maxLength: 253
                          type: string
                          description: API version of the objects, such as longhorn.io/v1beta2.
                          x-kubernetes-validations:
                          - rule: self.matches("^([a-z0-9][-a-z0-9.]*/)?v[a-z0-9]+$")
                            message: must be an API version such as apps/v1 or longhorn.io/v1beta2
                        kind:
                          maxLength: 63
                          type: string
                          description: Kind of the objects, such as Volume.
                          x-kubernetes-validations:
                          - rule: self.matches("^[A-Z][A-Za-z0-9]*$")
                            message: must be a kind as in a manifest, such as Volume
                        namespace:
                          maxLength: 63
                          type: string
                          description: 'Namespace of the objects. Default: all namespaces.'
                          x-kubernetes-validations:
                          - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$")
                            message: must consist of lower-case letters, digits and '-', and begin and end with a letter or
                              digit
                        name:
                          maxLength: 253
                          type: string
                          description: 'Name of the object. Default: any name.'
                          x-kubernetes-validations:
                          - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                            message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                              or digit
                        selector:
                          maxLength: 256
                          type: string
                          description: 'Label selector as for kubectl get -l, such as app=db. Default: any labels.'
                          x-kubernetes-validations:
                          - rule: self.matches("^(![A-Za-z0-9][-A-Za-z0-9_./]*|[A-Za-z0-9][-A-Za-z0-9_./]*( ?(==?|!=) ?[-A-Za-z0-9_.]*|
                              (in|notin) ?\\([-A-Za-z0-9_.]*(, ?[-A-Za-z0-9_.]*)*\\))?)(, ?(![A-Za-z0-9][-A-Za-z0-9_./]*|[A-Za-z0-9][-A-Za-z0-9_./]*(
                              ?(==?|!=) ?[-A-Za-z0-9_.]*| (in|notin) ?\\([-A-Za-z0-9_.]*(, ?[-A-Za-z0-9_.]*)*\\))?))*$")
                            message: must be a label selector as for kubectl get -l, such as app=db,tier!=test
                        condition:
                          maxLength: 128
                          type: string
                          description: Type of an entry in status.conditions that must be True, such as Ready.
                          x-kubernetes-validations:
                          - rule: self.matches("^[A-Za-z][-A-Za-z0-9_./]*$")
                            message: must be the type of a condition, such as Ready
                        field:
                          maxLength: 128
                          type: string
                          description: Field that must have one of values, or the value of equalsField, such as status.robustness.
                          x-kubernetes-validations:
                          - rule: self.matches("^[A-Za-z_][-A-Za-z0-9_]*(\\.[-A-Za-z0-9_]+)*$")
                            message: must be names of fields with dots between them, such as status.phase; JSONPath and lists
                              are not supported
                        values:
                          items:
                            maxLength: 128
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                          description: Values that field may have. Write numbers, true and false in quotes.
                        equalsField:
                          maxLength: 128
                          type: string
                          description: Another field of the same object whose value field must have, such as spec.replicas.
                          x-kubernetes-validations:
                          - rule: self.matches("^[A-Za-z_][-A-Za-z0-9_]*(\\.[-A-Za-z0-9_]+)*$")
                            message: must be names of fields with dots between them, such as status.phase; JSONPath and lists
                              are not supported
                        heartbeat:
                          maxLength: 128
                          type: string
                          description: Field that the object's controller changes with each check of its health, such as status.ceph.lastChecked.
                            The gate opens only after it has changed.
                          x-kubernetes-validations:
                          - rule: self.matches("^[A-Za-z_][-A-Za-z0-9_]*(\\.[-A-Za-z0-9_]+)*$")
                            message: must be names of fields with dots between them, such as status.phase; JSONPath and lists
                              are not supported
                        settle:
                          default: 1m
                          description: 'How long the objects must stay healthy after the last host is back, at most 30m. It
                            must be longer than their controller takes to notice a loss. With builtIn: how long a pod that
                            has crashed must have been Ready again. Numbers with units, such as 1m30s: m (minutes) or s. Default:
                            1m.'
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                            message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s,
                              more than zero'
                      type: object
                      x-kubernetes-validations:
                      - fieldPath: .apiVersion
                        message: is required, such as apps/v1, unless builtIn is set
                        rule: has(self.builtIn) || has(self.apiVersion)
                      - fieldPath: .kind
                        message: is required, such as Deployment, unless builtIn is set
                        rule: has(self.builtIn) || has(self.kind)
                      - fieldPath: .builtIn
                        message: 'finds its objects by itself and can only have settle and enabled: move the other fields
                          to an entry of their own'
                        rule: '!has(self.builtIn) || !(has(self.apiVersion) || has(self.kind) || has(self.__namespace__) ||
                          has(self.name) || has(self.selector) || has(self.condition) || has(self.field) || has(self.values)
                          || has(self.equalsField) || has(self.heartbeat))'
                      - fieldPath: .enabled
                        message: 'is only for builtIn: to turn a gate for objects off, remove its entry'
                        rule: has(self.builtIn) || !has(self.enabled)
                      - message: 'must say what is true of healthy objects: set condition, field or both'
                        rule: has(self.builtIn) || has(self.condition) || has(self.field)
                      - fieldPath: .field
                        message: must be set together with either values or equalsField
                        rule: 'has(self.field) ? has(self.values) != has(self.equalsField) : !has(self.values) && !has(self.equalsField)'
                      - fieldPath: .kind
                        message: must not be Secret, because the status shows what a gate finds
                        rule: '!has(self.kind) || self.kind != ''Secret'''
                    maxItems: 16
                    type: array
                    description: 'Objects of the cluster that must be healthy before the next host is drained for an update,
                      a reboot, its maintenance or its removal, such as the volumes of a replicated storage. With such gates,
                      these hosts go one at a time, or in batches by topologyKey. A repair waits only if it drains a Ready
                      Node, and renewals of certificates never do. The gate for applications needs no entry: builtIn: Applications
                      only tunes it.'
                  hold:
                    additionalProperties:
                      maxLength: 63
                      type: string
                    maxProperties: 64
                    type: object
                    description: 'Labels that select the workers to hold back, as in a nodeSelector: a worker must have them
                      all in spec.hosts. Held workers keep their pods, repairs and certificates, but get no update, host script,
                      task or reboot, and the cluster is Ready without these. Remove the field, or a worker''s label, to let
                      them follow. It may not select a control-plane host. Default: no worker is held.'
                  localVolumes:
                    description: 'What happens before a host is removed, renamed or given another role while it holds the
                      only copy of a PVC''s data. Acknowledge: it waits for an annotation that names the host; the status
                      has the command. Warn: it begins at once. Default: Acknowledge.'
                    enum:
                    - Acknowledge
                    - Warn
                    type: string
                  windows:
                    description: 'Times in which the update of a host may begin, whatever it consists of, and that of the
                      pod network. An update that has begun is finished. Default: at any time.'
                    items:
                      description: Time in which updates may begin.
                      properties:
                        schedule:
                          description: 'Times at which the window opens, in cron''s format as in CronJobs: minute, hour, day
                            of the month, month and day of the week. For example, 0 22 * * sat means Saturdays at 22:00.'
                          maxLength: 128
                          type: string
                          x-kubernetes-validations:
                          - rule: self.matches("^\\S+( \\S+){4}$")
                            message: must be the five fields of cron with one space between them, such as 0 22 * * sat
                        duration:
                          description: 'How long the window stays open. Numbers with units, such as 1h30m: y (365 days), w,
                            d, h, m (minutes) or s.'
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                            message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s,
                              more than zero'
                        timeZone:
                          default: UTC
                          description: 'Time zone of the schedule, such as Europe/Berlin. Default: UTC.'
                          maxLength: 64
                          type: string
                          x-kubernetes-validations:
                          - rule: self.matches("^[A-Za-z0-9_+-]+(/[A-Za-z0-9_+-]+)*$")
                            message: must be a time zone such as Europe/Berlin
                      required:
                      - duration
                      - schedule
                      type: object
                    maxItems: 16
                    type: array
                  approval:
                    description: 'Whether updates begin by themselves. Manual: they wait until a person approves them with
                      an annotation; the status has the command. Every change of the rootfs or patch images, settings, host
                      scripts, task or pod network needs a new approval. Other add-ons need none, and nor do reboots that
                      the operating system asks for. Default: Automatic.'
                    enum:
                    - Automatic
                    - Manual
                    type: string
                    default: Automatic
                  removalApproval:
                    description: 'Which edits of spec.hosts wait until a person approves them with an annotation; the status
                      has the command. Large: those that shrink the control plane, replace several of its hosts, remove more
                      than one worker and more than a quarter of them, or remove a host and keep none that takes ordinary
                      pods. Always: those that remove any host. A new name or role removes a host too. A laxer value counts
                      only for later edits, and the operator''s settings may be stricter. Default: Large.'
                    enum:
                    - Never
                    - Large
                    - Always
                    type: string
                  removalPeriod:
                    maxLength: 32
                    type: string
                    description: 'With removalApproval Large, the machines that were removed within this period count together
                      with those that an edit removes, so that several small edits cannot add up to a large removal. Default:
                      24h. Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s.'
                    x-kubernetes-validations:
                    - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                      message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s, more
                        than zero'
                  task:
                    description: Script that runs once on every host, on up to maxUnavailable at a time. Updates of Kubernetes,
                      its settings and a reboot share the same drain.
                    properties:
                      configMapKeyRef:
                        description: Key of a ConfigMap with the script. Every host runs it once like a host script, after
                          its Node has been drained. It runs again when its text changes, and after an interruption. To ask
                          for a reboot, it creates the file /run/sealcluster-reboot.
                        properties:
                          name:
                            description: Name of the Secret or ConfigMap, in the namespace of the SealCluster.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
                              message: must consist of lower-case letters, digits, '-' and '.', and begin and end with a letter
                                or digit
                          key:
                            description: Key in the Secret or ConfigMap.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                            - rule: self.matches("^[-._a-zA-Z0-9]+$")
                              message: must consist of letters, digits, '-', '_' and '.'
                        required:
                        - key
                        - name
                        type: object
                      timeout:
                        default: 30m
                        description: 'How long the script may run on a host. Numbers with units, such as 1h30m: y (365 days),
                          w, d, h, m (minutes) or s. Default: 30m.'
                        maxLength: 32
                        type: string
                        x-kubernetes-validations:
                        - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                          message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s, more
                            than zero'
                    required:
                    - configMapKeyRef
                    type: object
                  reboot:
                    description: 'Whether hosts are rebooted, one after another and drained. IfRequired: when the operating
                      system asks for it, with the file /run/reboot-required (Debian, Ubuntu) or /run/reboot-needed (SUSE),
                      or with the command needs-restarting (Red Hat and relatives). Never: only people reboot hosts, and scripts
                      that create the file /run/sealcluster-reboot. Default: Never.'
                    enum:
                    - Never
                    - IfRequired
                    type: string
                    default: Never
                type: object
                default: {}
              hostRepair:
                description: 'Node fencing and auto-repair. If set, the operator powers off a dead host that has a bmc, fails
                  its pods and volumes over, and powers it on again. Default: dead hosts wait for a person, and so do sick
                  ones that no restart of a unit heals.'
                properties:
                  after:
                    default: 10m
                    description: 'How long both the kubelet and the SSH server must have been silent before a host with a
                      bmc is fenced, at least 1m. Choose more than your slowest host needs for a reboot. Numbers with units,
                      such as 1h30m: y (365 days), w, d, h, m (minutes) or s. Default: 10m.'
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - rule: self.matches("^[1-9][0-9]{0,5}[ywdhms]([0-9]{1,3}[wdhms]){0,4}$")
                      message: 'must be a duration such as 90s, 1h30m or 10y: whole numbers with y, w, d, h, m or s, more
                        than zero'
                  rebuild:
                    type: boolean
                    description: 'Whether to reboot a host that answers over SSH but cannot start pods, or to rebuild the
                      state of its container runtime and kubelet. Either needs evidence that it can help, and that what runs
                      there can come back. It also replaces an etcd member with damaged data. It needs no bmc. Local volumes
                      and the Node''s labels stay. Default: false.'
                type: object
              healthChecks:
                description: 'Turns single health checks off. Default: all of them run.'
                properties:
                  admission:
                    default: true
                    description: 'Whether to create a pod as a dry run: in the namespace default once a minute, and before
                      a drain also in those of the host''s pods. Admission webhooks see these requests. With false, drains
                      also begin while evicted pods could not return. Default: true.'
                    type: boolean
                  services:
                    default: true
                    description: 'Whether to check that kube-proxy on each host follows changes of Services. For that, an
                      operator changes a port of the Service kube-system/test-sealcluster once a minute. With false, it deletes
                      that Service. Default: true.'
                    type: boolean
                  kubelets:
                    default: true
                    description: 'Whether to check that the API servers reach each kubelet, as `kubectl logs` and `kubectl
                      exec` need. Default: true.'
                    type: boolean
                type: object
              deletionPolicy:
                description: 'What happens when the SealCluster is deleted. Retain: the cluster keeps running. Reset: all
                  hosts are cleaned. With adopt, the cluster always keeps running: until its conversion, Reset undoes the
                  adoption. Default: Retain.'
                enum:
                - Retain
                - Reset
                type: string
                default: Retain
              paused:
                default: false
                description: 'Whether to stop all changes to the cluster, including its deletion. Default: false.'
                type: boolean
            required:
            - hosts
            type: object
            x-kubernetes-validations:
            - fieldPath: .hosts
              message: needs at least one host with the role control-plane
              rule: self.hosts.exists(h, ('control-plane' in h.roles || 'master' in h.roles))
            - fieldPath: .hosts
              message: 'puts too many control-plane hosts into maintenance: more than half of them must stay, or etcd loses
                its quorum'
              rule: '!self.hosts.exists(h, has(h.maintenance) && h.maintenance && (''control-plane'' in h.roles || ''master''
                in h.roles)) || self.hosts.filter(h, has(h.maintenance) && h.maintenance && (''control-plane'' in h.roles
                || ''master'' in h.roles)).size() * 2 < self.hosts.filter(h, (''control-plane'' in h.roles || ''master'' in
                h.roles)).size()'
            - fieldPath: .images
              message: needs at least one image, such as kubernetes:vX.Y.Z
              rule: (has(self.images) && self.images.size() > 0) || (has(self.adopt) && self.adopt)
            - fieldPath: .images
              message: 'uses a name twice: give each image its own name'
              rule: '!has(self.images) || self.images.all(i, self.images.exists_one(j, j.name == i.name))'
            - fieldPath: .network.serviceSubnet
              message: 'overlaps network.podSubnet: choose networks that do not overlap'
              rule: '!has(self.network.podSubnet) || !has(self.network.serviceSubnet) || !isCIDR(self.network.podSubnet) ||
                !isCIDR(self.network.serviceSubnet) || !(cidr(self.network.podSubnet).containsIP(cidr(self.network.serviceSubnet).ip())
                || cidr(self.network.serviceSubnet).containsIP(cidr(self.network.podSubnet).ip()))'
            - fieldPath: .endpoint.vip
              message: 'lies inside network.podSubnet: choose an address outside that network'
              rule: '!has(self.network.podSubnet) || !isCIDR(self.network.podSubnet) || !isIP(self.endpoint.vip) || !cidr(self.network.podSubnet).containsIP(self.endpoint.vip)'
            - fieldPath: .endpoint.vip
              message: 'lies inside network.serviceSubnet: choose an address outside that network'
              rule: '!has(self.network.serviceSubnet) || !isCIDR(self.network.serviceSubnet) || !isIP(self.endpoint.vip) ||
                !cidr(self.network.serviceSubnet).containsIP(self.endpoint.vip)'
          status:
            description: Observed state of the cluster. Only SealCluster writes it.
            properties:
              observedGeneration:
                description: Generation of the spec that the status refers to. -1 until the operator has seen the object.
                format: int64
                type: integer
              conditions:
                description: Conditions of the cluster. Ready, Reconciling and Stalled have the meaning that kstatus defines,
                  so Flux, Helm and kubectl wait understand them.
                items:
                  description: Standard Kubernetes condition.
                  properties:
                    type:
                      description: Type of the condition, such as Ready.
                      maxLength: 316
                      minLength: 1
                      type: string
                    status:
                      description: Whether the condition holds.
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    reason:
                      description: Stable one-word reason for the status. docs/reasons.md explains all reasons and what to
                        do about them.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    message:
                      description: Details in plain text.
                      maxLength: 32768
                      type: string
                    lastTransitionTime:
                      description: Time when the condition last changed its status.
                      format: date-time
                      maxLength: 40
                      type: string
                    observedGeneration:
                      format: int64
                      minimum: 0
                      type: integer
                      description: Generation of the spec that the condition refers to.
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              phase:
                maxLength: 64
                type: string
                description: Summary of the conditions in one word, for display. Tools should read the conditions instead.
              progress:
                description: Progress of the current change.
                properties:
                  phase:
                    description: Earliest unfinished phase.
                    maxLength: 64
                    type: string
                  done:
                    description: 'Number of hosts (in some phases: images or steps) that this phase has finished.'
                    format: int64
                    minimum: 0
                    type: integer
                  total:
                    description: Number of all of them.
                    format: int64
                    minimum: 0
                    type: integer
                  message:
                    description: 'Progress as text, such as: joining the control plane 2/3.'
                    maxLength: 256
                    type: string
                  underWay:
                    items:
                      description: Phase in progress.
                      properties:
                        phase:
                          description: Name of the phase.
                          maxLength: 64
                          type: string
                        since:
                          description: Time when the first step of the phase began.
                          format: date-time
                          maxLength: 40
                          type: string
                      required:
                      - phase
                      - since
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                    description: All phases that have begun and are not finished. Several can be in progress, because phases
                      do not wait for each other.
                required:
                - done
                - message
                - phase
                - total
                type: object
              initialized:
                type: boolean
                description: Whether kubeadm init has succeeded. For display; the state record is authoritative.
              version:
                maxLength: 64
                type: string
                description: Kubernetes version of the cluster.
              endOfLife:
                format: date
                maxLength: 10
                type: string
                description: Day from which the minor version of status.version gets no more fixes, such as 2027-10-28. Absent
                  if SealCluster does not know it.
              runtime:
                description: Versions of containerd and runc. Absent if the images do not tell them.
                properties:
                  containerd:
                    description: Version of containerd.
                    maxLength: 64
                    type: string
                  runc:
                    description: Version of runc.
                    maxLength: 64
                    type: string
                  hosts:
                    description: Number of hosts that run both. A host does not count if it awaits an update of the images,
                      does not answer, or has other binaries.
                    format: int64
                    minimum: 0
                    type: integer
                required:
                - containerd
                - hosts
                - runc
                type: object
              endpoint:
                maxLength: 256
                type: string
                description: URL at which an API server of the cluster was seen to answer.
              network:
                description: IPv4 networks in force, also if spec.network does not name them.
                properties:
                  podSubnet:
                    description: IPv4 network of the pods.
                    maxLength: 18
                    type: string
                  serviceSubnet:
                    description: IPv4 network of the Services.
                    maxLength: 18
                    type: string
                required:
                - podSubnet
                - serviceSubnet
                type: object
              nodes:
                description: Counts of ready and desired Nodes, for display.
                properties:
                  controlPlane:
                    default: 0/0
                    description: Ready and desired control-plane hosts, such as 2/3.
                    maxLength: 16
                    type: string
                  workers:
                    default: 0/0
                    description: Ready and desired workers outside the control plane, such as 4/5.
                    maxLength: 16
                    type: string
                  ready:
                    default: 0
                    description: Number of ready Nodes.
                    format: int64
                    minimum: 0
                    type: integer
                  desired:
                    default: 0
                    description: Number of hosts in the spec.
                    format: int64
                    minimum: 0
                    type: integer
                type: object
              hosts:
                description: State of every host in the spec and of every host that is being removed.
                items:
                  description: Last observed state of a host.
                  properties:
                    name:
                      description: Name of the host in spec.hosts, or its last name there if it is being removed.
                      maxLength: 253
                      type: string
                    address:
                      maxLength: 64
                      type: string
                      description: Address of the host in the spec, or its last address if the host is being removed. With
                        more than 200 hosts, omitted if the spec has it.
                    roles:
                      items:
                        description: Role of a host in the cluster.
                        enum:
                        - control-plane
                        - worker
                        - registry
                        - master
                        - node
                        type: string
                      maxItems: 3
                      type: array
                      description: Roles of the host in the spec, or its last roles if the host is being removed. With more
                        than 200 hosts, omitted if the spec has them.
                    state:
                      description: Current state of the host.
                      enum:
                      - Pending
                      - Checking
                      - Preparing
                      - Joining
                      - Ready
                      - Updating
                      - NotReady
                      - Maintenance
                      - Leaving
                      - Unreachable
                      - Failed
                      - Excluded
                      type: string
                    reason:
                      maxLength: 128
                      type: string
                      description: Reason of the host's problem, if it has one. docs/reasons.md explains all reasons.
                    message:
                      maxLength: 256
                      type: string
                      description: Current activity or problem of the host, in one line.
                    nodeReady:
                      type: boolean
                      description: Whether the Node is Ready. Absent if the host has no Node yet. With more than 200 hosts,
                        omitted if state implies it.
                    version:
                      maxLength: 64
                      type: string
                      description: Version of the kubelet. With more than 200 hosts, omitted if it equals status.version.
                    machineID:
                      maxLength: 64
                      type: string
                      description: Content of /etc/machine-id, which identifies the machine when its address changes.
                    hostKeyFingerprint:
                      maxLength: 96
                      type: string
                      description: SHA256 fingerprint of the SSH host key.
                    arch:
                      maxLength: 16
                      type: string
                      description: 'CPU architecture as in OCI images: amd64 or arm64.'
                  required:
                  - name
                  - state
                  type: object
                maxItems: 4000
                type: array
                x-kubernetes-list-type: atomic
              plan:
                description: Changes that SealCluster is about to make.
                properties:
                  digest:
                    description: Digest of the whole plan. It changes with the plan.
                    maxLength: 80
                    type: string
                  total:
                    description: Number of steps in the whole plan.
                    format: int64
                    minimum: 0
                    type: integer
                  steps:
                    description: First steps of the plan. sealcluster plan prints all of them.
                    items:
                      description: One planned action.
                      properties:
                        host:
                          maxLength: 253
                          type: string
                          description: Host on which it runs. Absent for an action on the cluster as a whole.
                        phase:
                          description: Phase that it belongs to.
                          maxLength: 64
                          type: string
                        what:
                          description: 'What will be done, such as: join the cluster.'
                          maxLength: 256
                          type: string
                        why:
                          maxLength: 256
                          type: string
                          description: Why it is needed.
                        waitingFor:
                          maxLength: 256
                          type: string
                          description: What must happen first. Absent if it can run now.
                        blockedBy:
                          maxLength: 256
                          type: string
                          description: Gates, pods and PDBs that would block a drain, if it began now.
                      required:
                      - phase
                      - what
                      type: object
                    maxItems: 50
                    type: array
                required:
                - digest
                - total
                type: object
              rollout:
                description: Progress of an update of the hosts. Absent if all of them are up to date.
                properties:
                  digest:
                    description: Digest of what the update brings. Setting the annotation sealcluster.io/approve to this value
                      approves it.
                    maxLength: 80
                    type: string
                  updated:
                    description: Number of hosts that are up to date.
                    format: int64
                    minimum: 0
                    type: integer
                  total:
                    description: Number of hosts that take part. New hosts, held workers and hosts in maintenance do not.
                    format: int64
                    minimum: 0
                    type: integer
                  minutesLeft:
                    format: int64
                    minimum: 0
                    type: integer
                    description: Estimate from the steps that are finished. Absent if there are none yet.
                required:
                - digest
                - total
                - updated
                type: object
              removal:
                description: Hosts that the spec removes once a person has approved that. Until then, the previous spec stays
                  in force. Absent if no removal waits.
                properties:
                  digest:
                    description: Setting the annotation sealcluster.io/approve-removal to this value approves the removal
                      of exactly these machines.
                    maxLength: 80
                    type: string
                  hosts:
                    description: Names of the hosts that would be drained and reset.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 2000
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - digest
                - hosts
                type: object
              timeline:
                items:
                  description: Time that one phase took on one host.
                  properties:
                    host:
                      maxLength: 253
                      type: string
                      description: Host on which the phase ran. Absent for work on the cluster as a whole, and in clusters
                        of more than 20 hosts.
                    phase:
                      description: Name of the phase.
                      maxLength: 64
                      type: string
                    since:
                      description: Time when the first step began.
                      format: date-time
                      maxLength: 40
                      type: string
                    until:
                      format: date-time
                      maxLength: 40
                      type: string
                      description: Time when the last step ended. Absent while a step runs.
                  required:
                  - phase
                  - since
                  type: object
                maxItems: 300
                type: array
                x-kubernetes-list-type: atomic
                description: When phases ran on the hosts, the oldest first. Keeps the last runs of each phase on each host.
                  For display.
              newerRecipes:
                items:
                  description: Newer recipe of a built-in image. Nothing changes until the image's entry in spec.images asks
                    for it.
                  properties:
                    image:
                      description: Name of the image in spec.images.
                      maxLength: 253
                      type: string
                    recipe:
                      description: The newest revision. Setting recipe of the image to this value updates the hosts.
                      format: int64
                      minimum: 0
                      type: integer
                    mends:
                      description: Faults of the cluster's recipe that this one does not have, those of the newest revision
                        first.
                      items:
                        maxLength: 256
                        type: string
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - image
                  - mends
                  - recipe
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
                description: Built-in images for which this SealCluster has a recipe that fixes something.
              addOns:
                items:
                  description: Last observed state of an add-on.
                  properties:
                    name:
                      description: Name of the entry in spec.images.
                      maxLength: 253
                      type: string
                    state:
                      description: 'Pending: a step is left. Starting, Ready and Degraded tell of its workloads. Failed: a
                        step has failed or was refused. Unmanaged: it was installed once, or Argo CD or Flux tracks it.'
                      enum:
                      - Pending
                      - Starting
                      - Ready
                      - Degraded
                      - Failed
                      - Unmanaged
                      - Removing
                      - Removed
                      type: string
                    message:
                      maxLength: 512
                      type: string
                      description: Details in one line.
                  required:
                  - name
                  - state
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
                description: State of each add-on in spec.images.
              warnings:
                items:
                  maxLength: 512
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
                description: What people should know although it prevents nothing, such as NetworkPolicies that nothing enforces.
              takeOver:
                maxLength: 256
                type: string
                description: Value for the annotation sealcluster.io/take-over, which the command take-over sets. Present
                  only while the hosts have seen newer records or another manager. It is unrelated to takeOver in spec.images.
              retireAuthorities:
                maxLength: 256
                type: string
                description: Value for the annotation sealcluster.io/retire-authorities. Present only while a rotation waits
                  for that approval.
              lastFailure:
                description: Most recent failure. Kept until the cluster is Ready again.
                properties:
                  host:
                    maxLength: 253
                    type: string
                    description: Host on which the step failed. Absent if the failure concerns the whole cluster.
                  phase:
                    description: Phase of the step.
                    maxLength: 64
                    type: string
                  step:
                    description: Step that failed.
                    maxLength: 256
                    type: string
                  exitCode:
                    type: integer
                    description: Exit code, if a command failed.
                    format: int32
                  reason:
                    description: Reason of the failure. docs/reasons.md explains all reasons.
                    maxLength: 128
                    type: string
                  message:
                    description: Description of the failure.
                    maxLength: 2048
                    type: string
                  remedy:
                    maxLength: 1024
                    type: string
                    description: What you can do about the failure.
                  output:
                    maxLength: 8192
                    type: string
                    description: Last lines of the command's output, without secrets.
                  evidence:
                    maxLength: 253
                    type: string
                    description: 'Name of the Secret with more details in its key evidence.json: longer output, the log of
                      the systemd unit, and earlier failures of other steps.'
                  time:
                    description: Time of the failure.
                    format: date-time
                    maxLength: 40
                    type: string
                required:
                - message
                - phase
                - reason
                - step
                - time
                type: object
              certificates:
                description: Certificate that expires first.
                properties:
                  soonestExpiry:
                    description: Time when the certificate expires.
                    format: date-time
                    maxLength: 40
                    type: string
                  host:
                    description: Host that holds the certificate.
                    maxLength: 253
                    type: string
                  name:
                    description: Name of the certificate.
                    maxLength: 256
                    type: string
                required:
                - host
                - name
                - soonestExpiry
                type: object
              snapshots:
                items:
                  description: Snapshot of etcd that was verified by a test restore.
                  properties:
                    name:
                      description: 'Name of the snapshot: the host on whose disk it is, and the revision of etcd, such as
                        m1/48213. A higher revision is newer.'
                      maxLength: 300
                      type: string
                    time:
                      description: Time when the snapshot was taken, by the clock of the host.
                      format: date-time
                      maxLength: 40
                      type: string
                    size:
                      description: Size of the snapshot in bytes.
                      format: int64
                      minimum: 0
                      type: integer
                    version:
                      description: Kubernetes version of the cluster when the snapshot was taken.
                      maxLength: 64
                      type: string
                  required:
                  - name
                  - size
                  - time
                  - version
                  type: object
                maxItems: 50
                type: array
                x-kubernetes-list-type: atomic
                description: Snapshots of etcd on the disks of the control-plane hosts, the newest first. Those of unreachable
                  hosts are missing.
              backups:
                items:
                  description: Backup of the cluster in its S3 store.
                  properties:
                    name:
                      description: URL of the backup (s3://BUCKET/…), as `sealcluster recover` takes it.
                      maxLength: 1024
                      type: string
                    time:
                      description: Time when the snapshot of etcd in the backup was taken, by the clock of its host.
                      format: date-time
                      maxLength: 40
                      type: string
                    size:
                      description: Size of the backup in bytes.
                      format: int64
                      minimum: 0
                      type: integer
                    revision:
                      description: Revision of etcd.
                      format: int64
                      minimum: 0
                      type: integer
                    version:
                      description: Kubernetes version of the cluster when the snapshot was taken.
                      maxLength: 64
                      type: string
                  required:
                  - name
                  - revision
                  - size
                  - time
                  - version
                  type: object
                maxItems: 30
                type: array
                x-kubernetes-list-type: atomic
                description: The newest backups in the S3 store of spec.etcd.backup, the newest content first.
              backupCopies:
                items:
                  description: Backup of the cluster on a worker or in the state directory of the CLI. It is verified when
                    it is used.
                  properties:
                    name:
                      description: Name by which a rebuild is confirmed. All copies of one backup have the same.
                      maxLength: 256
                      type: string
                    host:
                      maxLength: 256
                      type: string
                      description: The worker that keeps it. Absent for the state directory.
                    time:
                      description: Time when the snapshot of etcd in the backup was taken, by the clock of its host.
                      format: date-time
                      maxLength: 40
                      type: string
                    size:
                      description: Size of the backup in bytes.
                      format: int64
                      minimum: 0
                      type: integer
                    version:
                      description: Kubernetes version of the cluster when the snapshot was taken.
                      maxLength: 64
                      type: string
                  required:
                  - name
                  - size
                  - time
                  - version
                  type: object
                maxItems: 30
                type: array
                x-kubernetes-list-type: atomic
                description: The backups of spec.etcd.automaticBackups that would survive the loss of the control-plane hosts,
                  the newest first. Those of unreachable workers are missing.
              backupSigningKey:
                maxLength: 256
                type: string
                description: Public key that verifies the backups. Keep it beside your age identity, for `sealcluster recover
                  --signed-by`.
              requests:
                items:
                  description: A value of an annotation that asks for something once.
                  properties:
                    annotation:
                      description: Name of the annotation.
                      maxLength: 256
                      type: string
                    value:
                      description: The value. A long one is shortened.
                      maxLength: 256
                      type: string
                    state:
                      description: Waiting, Running, Done, Refused or Aborted. Only a value that is Waiting may still begin.
                      enum:
                      - Waiting
                      - Running
                      - Done
                      - Refused
                      - Aborted
                      type: string
                    message:
                      maxLength: 256
                      type: string
                      description: Why it waits or was refused.
                    followUp:
                      items:
                        maxLength: 256
                        type: string
                      maxItems: 40
                      type: array
                      x-kubernetes-list-type: atomic
                      description: What you must change yourself after a rotation of all keys.
                  required:
                  - annotation
                  - state
                  - value
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
                description: The latest restore, rotations and request for snapshots, and values of their annotations that
                  wait or were refused.
              clusterfile:
                maxLength: 262144
                type: string
                description: The cluster as a sealos Clusterfile, without secrets. If it has more than 262144 characters,
                  a comment replaces it.
              operatorLease:
                maxLength: 320
                type: string
                description: Lease that the operator who wrote this status renews, as NAMESPACE/NAME. Once it has expired,
                  the status may be out of date.
              lastHandledRetryAt:
                maxLength: 128
                type: string
                description: Last value of the annotation sealcluster.io/retry that the operator has handled. A value of more
                  than 128 characters is shortened and ends with its digest.
            type: object
            default:
              observedGeneration: -1
        required:
        - metadata
        - spec
        type: object
        x-kubernetes-validations:
        - rule: self.metadata.name.matches("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$")
          message: must consist of lower-case letters, digits and '-', and begin and end with a letter or digit
          fieldPath: .metadata.name
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || !has(self.spec.network.podSubnet) || (has(oldSelf.spec.network.podSubnet)
            && self.spec.network.podSubnet == oldSelf.spec.network.podSubnet) || (has(oldSelf.status.network) ? self.spec.network.podSubnet
            == oldSelf.status.network.podSubnet : !has(oldSelf.spec.network.podSubnet))'
          message: 'cannot be changed: nodes and pods have addresses from it; restore the previous value'
          fieldPath: .spec.network.podSubnet
          messageExpression: '''cannot be changed from '' + (has(oldSelf.status.network) ? oldSelf.status.network.podSubnet
            : oldSelf.spec.network.podSubnet) + '': nodes and pods have addresses from it; restore the previous value'''
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || !has(self.spec.network.serviceSubnet)
            || (has(oldSelf.spec.network.serviceSubnet) && self.spec.network.serviceSubnet == oldSelf.spec.network.serviceSubnet)
            || (has(oldSelf.status.network) ? self.spec.network.serviceSubnet == oldSelf.status.network.serviceSubnet : !has(oldSelf.spec.network.serviceSubnet))'
          message: 'cannot be changed: Services have addresses from it; restore the previous value'
          fieldPath: .spec.network.serviceSubnet
          messageExpression: '''cannot be changed from '' + (has(oldSelf.status.network) ? oldSelf.status.network.serviceSubnet
            : oldSelf.spec.network.serviceSubnet) + '': Services have addresses from it; restore the previous value'''
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || (has(self.spec.network.podSubnetIPv6)
            ? has(oldSelf.spec.network.podSubnetIPv6) && self.spec.network.podSubnetIPv6 == oldSelf.spec.network.podSubnetIPv6
            : !has(oldSelf.spec.network.podSubnetIPv6))'
          message: 'cannot be changed: nodes and pods have addresses from it; restore the previous value'
          fieldPath: .spec.network.podSubnetIPv6
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || (has(self.spec.network.serviceSubnetIPv6)
            ? has(oldSelf.spec.network.serviceSubnetIPv6) && self.spec.network.serviceSubnetIPv6 == oldSelf.spec.network.serviceSubnetIPv6
            : !has(oldSelf.spec.network.serviceSubnetIPv6))'
          message: 'cannot be changed: Services have addresses from it; restore the previous value'
          fieldPath: .spec.network.serviceSubnetIPv6
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || self.spec.network.dnsDomain == oldSelf.spec.network.dnsDomain'
          message: 'cannot be changed: kubelets and certificates of the cluster contain it; restore the previous value'
          fieldPath: .spec.network.dnsDomain
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || self.spec.endpoint.domain == oldSelf.spec.endpoint.domain'
          message: 'cannot be changed: certificates and kubeconfig files of the cluster contain it; restore the previous value'
          fieldPath: .spec.endpoint.domain
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || self.spec.endpoint.port == oldSelf.spec.endpoint.port'
          message: 'cannot be changed: certificates and kubeconfig files of the cluster contain it; restore the previous value'
          fieldPath: .spec.endpoint.port
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || self.spec.endpoint.vip == oldSelf.spec.endpoint.vip'
          message: 'cannot be changed: certificates and kubeconfig files of the cluster contain it; restore the previous value'
          fieldPath: .spec.endpoint.vip
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || self.spec.registry.domain == oldSelf.spec.registry.domain'
          message: 'cannot be changed: container runtimes and image references of the cluster contain it; restore the previous
            value'
          fieldPath: .spec.registry.domain
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || self.spec.registry.port == oldSelf.spec.registry.port'
          message: 'cannot be changed: container runtimes and image references of the cluster contain it; restore the previous
            value'
          fieldPath: .spec.registry.port
        - rule: '!has(oldSelf.status.initialized) || !oldSelf.status.initialized || self.spec.certificates.caValidity == oldSelf.spec.certificates.caValidity'
          message: 'cannot be changed: the CAs were created with it; restore the previous value'
          fieldPath: .spec.certificates.caValidity
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Ready
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].status
    - name: Phase
      type: string
      jsonPath: .status.phase
    - name: Control-Plane
      type: string
      jsonPath: .status.nodes.controlPlane
    - name: Workers
      type: string
      jsonPath: .status.nodes.workers
    - name: Version
      type: string
      jsonPath: .status.version
    - name: Progress
      type: string
      jsonPath: .status.progress.message
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    - name: Reason
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      priority: 10
    - name: Message
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].message
      priority: 10
    - name: Endpoint
      type: string
      jsonPath: .status.endpoint
      priority: 10
    - name: Image
      type: string
      jsonPath: .spec.images[0].ref
      priority: 10
    - name: Paused
      type: boolean
      jsonPath: .spec.paused
      priority: 10
{{- end }}
