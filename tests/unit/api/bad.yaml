# Invalid specs. `spec` is merged over the base below: maps are merged, lists and values replace, null removes. Both pydantic
# and a real API server must refuse each entry and name `field`. `says` is part of both messages where they have the same text.
base:
  images:
  - {name: kubernetes, ref: "registry.example/kubernetes:v1.34.4"}
  hosts:
  - {name: m1, address: 10.0.0.1, roles: [control-plane]}
  - {name: w1, address: 10.0.0.2, roles: [worker]}
bad:
# hosts
- {name: no hosts, spec: {hosts: null}, field: spec.hosts}
- {name: empty list of hosts, spec: {hosts: []}, field: spec.hosts}
- {name: no control plane, spec: {hosts: [{name: w1, address: 10.0.0.2, roles: [worker]}]}, field: spec.hosts, says: at least one host with the role control-plane}
- name: a name twice
  spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane]}, {name: m1, address: 10.0.0.2, roles: [worker]}]}
  field: spec.hosts
- {name: no roles, spec: {hosts: [{name: m1, address: 10.0.0.1}]}, field: "spec.hosts[0].roles"}
- {name: registry only, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane]}, {name: r1, address: 10.0.0.3, roles: [registry]}]}, field: "spec.hosts[1].roles", says: worker or both}
- {name: two spellings of a role, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane, worker, node]}]}, field: "spec.hosts[0].roles"}
- {name: a role twice, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane, control-plane]}]}, field: "spec.hosts[0].roles"}
- {name: unknown role, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [controller]}]}, field: "spec.hosts[0].roles[0]"}
- {name: name in capitals, spec: {hosts: [{name: M1, address: 10.0.0.1, roles: [control-plane]}]}, field: "spec.hosts[0].name"}
- {name: name with an underscore, spec: {hosts: [{name: m_1, address: 10.0.0.1, roles: [control-plane]}]}, field: "spec.hosts[0].name"}
- {name: name that is too long, spec: {hosts: [{name: m123456789012345678901234567890123456789012345678901234567890123, address: 10.0.0.1, roles: [control-plane]}]}, field: "spec.hosts[0].name"}
- {name: no address, spec: {hosts: [{name: m1, roles: [control-plane]}]}, field: "spec.hosts[0].address"}
- {name: IPv6 address, spec: {hosts: [{name: m1, address: "fd00::1", roles: [control-plane]}]}, field: "spec.hosts[0].address", says: must be an IPv4 address}
- {name: dual-stack address, spec: {hosts: [{name: m1, address: "10.0.0.1,fd00::1", roles: [control-plane]}]}, field: "spec.hosts[0].address", says: dual stack}
- {name: DNS name in capitals, spec: {hosts: [{name: m1, address: M1.example, roles: [control-plane]}]}, field: "spec.hosts[0].address", says: must be an IPv4 address}
- {name: address with a port, spec: {hosts: [{name: m1, address: "10.0.0.1:22", roles: [control-plane]}]}, field: "spec.hosts[0].address", says: must be an IPv4 address}
- {name: address with leading zeros, spec: {hosts: [{name: m1, address: 10.0.0.01, roles: [control-plane]}]}, field: "spec.hosts[0].address", says: must be an IPv4 address}
- {name: IPv6 node address, spec: {hosts: [{name: m1, address: 10.0.0.1, nodeIP: "fd00::1", roles: [control-plane]}]}, field: "spec.hosts[0].nodeIP", says: must be an IPv4 address}
- {name: mistyped address, spec: {hosts: [{name: m1, address: 10.0.0.300, roles: [control-plane]}]}, field: "spec.hosts[0].address", says: must be an IPv4 address}
- {name: name as node address, spec: {hosts: [{name: m1, address: 10.0.0.1, nodeIP: m1.example, roles: [control-plane]}]}, field: "spec.hosts[0].nodeIP", says: must be an IPv4 address}
- {name: link-local node address, spec: {hosts: [{name: m1, address: 10.0.0.1, nodeIPv6: "fe80::1", roles: [control-plane]}]}, field: "spec.hosts[0].nodeIPv6", says: not a link-local one}
- {name: long IPv6 address, spec: {hosts: [{name: m1, address: 10.0.0.1, nodeIPv6: "fd00:0::1", roles: [control-plane]}]}, field: "spec.hosts[0].nodeIPv6", says: shortest notation}
- {name: port 0, spec: {hosts: [{name: m1, address: 10.0.0.1, port: 0, roles: [control-plane]}]}, field: "spec.hosts[0].port"}
- {name: port as text, spec: {hosts: [{name: m1, address: 10.0.0.1, port: "22", roles: [control-plane]}]}, field: "spec.hosts[0].port"}
- {name: unknown field of a host, spec: {hosts: [{name: m1, address: 10.0.0.1, role: control-plane, roles: [control-plane]}]}, field: "spec.hosts[0].role"}
- {name: the port of a host inside ssh, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane], ssh: {port: 2222}}]}, field: "spec.hosts[0].ssh.port"}
- {name: unknown effect of a taint, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane], taints: [{key: a, effect: Never}]}]}, field: "spec.hosts[0].taints[0].effect"}
- {name: taint without an effect, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane], taints: [{key: a}]}]}, field: "spec.hosts[0].taints[0].effect"}
- {name: number in env, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane], env: {A: 1}}]}, field: "spec.hosts[0].env.A"}
- {name: the only control-plane host in maintenance, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane], maintenance: true}]}, field: spec.hosts, says: more than half of them must stay}
- {name: maintenance as text, spec: {hosts: [{name: m1, address: 10.0.0.1, roles: [control-plane], maintenance: "no"}]}, field: "spec.hosts[0].maintenance"}
# images
- {name: minimum versions of an image in a registry, spec: {images: [{name: k, ref: "registry.example/kubernetes:v1.34.4", minimumVersions: {runc: 1.5.4}}]}, field: "spec.images[0]", says: minimumVersions is only for the built-in image}
- {name: recipe of an image in a registry, spec: {images: [{name: k, ref: "registry.example/kubernetes:v1.34.4", recipe: 1}]}, field: "spec.images[0]", says: recipe is only for the built-in images}
- {name: no images, spec: {images: null}, field: spec.images}
- {name: empty list of images, spec: {images: []}, field: spec.images}
- {name: image name twice, spec: {images: [{name: a, ref: "r.example/a:1"}, {name: a, ref: "r.example/b:1"}]}, field: spec.images, says: uses a name twice}
- {name: image without a reference, spec: {images: [{name: a}]}, field: "spec.images[0].ref"}
- {name: reference with a space, spec: {images: [{name: a, ref: "r.example/a :1"}]}, field: "spec.images[0].ref"}
- {name: reference with a scheme, spec: {images: [{name: a, ref: "https://r.example/a:1"}]}, field: "spec.images[0].ref"}
- {name: archive without a file, spec: {images: [{name: a, ref: "oci-archive:"}]}, field: "spec.images[0].ref"}
- {name: digest that is too short, spec: {images: [{name: a, ref: "r.example/a@sha256:abc"}]}, field: "spec.images[0].ref"}
- {name: empty argument, spec: {images: [{name: a, ref: "r.example/a:1", args: [""]}]}, field: "spec.images[0].args[0]"}
# ssh
- {name: unknown policy, spec: {ssh: {hostKeys: {policy: Ignore}}}, field: spec.ssh.hostKeys.policy}
- {name: password in the spec, spec: {ssh: {password: secret}}, field: spec.ssh.password}
- {name: Secret of another namespace, spec: {ssh: {credentialsSecretRef: {name: a, namespace: other}}}, field: spec.ssh.credentialsSecretRef.namespace}
- {name: bastion without an address, spec: {ssh: {bastion: {user: jump}}}, field: spec.ssh.bastion.address}
- {name: user with a space, spec: {ssh: {user: "a b"}}, field: spec.ssh.user}
- {name: unknown way to root, spec: {ssh: {become: {method: Doas}}}, field: spec.ssh.become.method}
# configs
- {name: config without data, spec: {configs: [{path: etc/a}]}, field: "spec.configs[0]", says: exactly one of data and dataFrom}
- {name: config with both, spec: {configs: [{path: etc/a, data: x, dataFrom: {secretKeyRef: {name: a, key: b}}}]}, field: "spec.configs[0]", says: exactly one of data and dataFrom}
- {name: config from nowhere, spec: {configs: [{path: etc/a, dataFrom: {}}]}, field: "spec.configs[0].dataFrom", says: exactly one of secretKeyRef and configMapKeyRef}
- {name: config with an absolute path, spec: {configs: [{path: /etc/a, data: x}]}, field: "spec.configs[0].path"}
- {name: config that climbs out, spec: {configs: [{path: etc/../../a, data: x}]}, field: "spec.configs[0].path"}
- {name: unknown strategy, spec: {configs: [{path: etc/a, strategy: patch, data: x}]}, field: "spec.configs[0].strategy"}
# host scripts
- {name: a host script without text, spec: {hostScripts: [{name: a}]}, field: "spec.hostScripts[0]", says: exactly one of script and scriptFrom}
- {name: a host script with a file name, spec: {hostScripts: [{name: disk.sh, script: x}]}, field: "spec.hostScripts[0].name"}
# network and endpoint
- {name: pod network that is none, spec: {network: {podSubnet: 10.0.0.0}}, field: spec.network.podSubnet, says: must be one IPv4 network}
- {name: pod network with host bits, spec: {network: {podSubnet: 100.64.0.1/10}}, field: spec.network.podSubnet, says: without host bits}
- {name: dual stack, spec: {network: {podSubnet: "100.64.0.0/10,fd00::/48"}}, field: spec.network.podSubnet, says: dual stack}
- {name: IPv6 services, spec: {network: {serviceSubnet: "fd00::/112"}}, field: spec.network.serviceSubnet, says: must be one IPv4 network}
- {name: IPv6 network with host bits, spec: {network: {podSubnetIPv6: "fd00::1/56"}}, field: spec.network.podSubnetIPv6, says: without host bits}
- {name: IPv4 network for IPv6, spec: {network: {serviceSubnetIPv6: 10.9.0.0/24}}, field: spec.network.serviceSubnetIPv6, says: must be one IPv6 network}
- {name: networks that overlap, spec: {network: {podSubnet: 10.72.0.0/13, serviceSubnet: 10.73.0.0/16}}, field: spec.network.serviceSubnet, says: overlaps network.podSubnet}
- {name: networks that overlap the other way, spec: {network: {podSubnet: 10.96.1.0/24, serviceSubnet: 10.96.0.0/16}}, field: spec.network.serviceSubnet, says: overlaps network.podSubnet}
- {name: VIP among the pods, spec: {network: {podSubnet: 10.72.0.0/13}, endpoint: {vip: 10.72.0.9}}, field: spec.endpoint.vip, says: lies inside network.podSubnet}
- {name: VIP among the services, spec: {network: {serviceSubnet: 10.96.0.0/16}, endpoint: {vip: 10.96.0.9}}, field: spec.endpoint.vip, says: lies inside network.serviceSubnet}
- {name: VIP that is none, spec: {endpoint: {vip: nowhere}}, field: spec.endpoint.vip, says: must be an IPv4 address}
- {name: API host as a URL, spec: {endpoint: {host: "https://api.example"}}, field: spec.endpoint.host, says: without https://}
- {name: API host with a port, spec: {endpoint: {host: "api.example:6443"}}, field: spec.endpoint.host, says: without a port}
- {name: unknown proxy mode, spec: {network: {proxyMode: ebpf}}, field: spec.network.proxyMode}
- {name: unknown load balancer, spec: {endpoint: {loadBalancer: nginx}}, field: spec.endpoint.loadBalancer}
- {name: domain in capitals, spec: {endpoint: {domain: API.example}}, field: spec.endpoint.domain}
- {name: port beyond the last, spec: {endpoint: {port: 70000}}, field: spec.endpoint.port}
- {name: unknown push, spec: {registry: {push: false}}, field: spec.registry.push}
- {name: unknown distribution, spec: {registry: {distribution: Push}}, field: spec.registry.distribution}
# the rest
- {name: duration without a unit, spec: {certificates: {validity: "10"}}, field: spec.certificates.validity}
- {name: duration as a number, spec: {certificates: {validity: 10}}, field: spec.certificates.validity}
- {name: duration of nothing, spec: {rollout: {drain: {timeout: 0s}}}, field: spec.rollout.drain.timeout}
- {name: nobody unavailable, spec: {rollout: {maxUnavailable: 0}}, field: spec.rollout.maxUnavailable, says: a percentage from 1% to 100%}
- {name: more than everybody unavailable, spec: {rollout: {maxUnavailable: 101%}}, field: spec.rollout.maxUnavailable, says: a percentage from 1% to 100%}
- {name: unknown deletion policy, spec: {deletionPolicy: Delete}, field: spec.deletionPolicy}
- {name: paused in words, spec: {paused: "yes"}, field: spec.paused}
- {name: document that is a list, spec: {kubeadm: {kubelet: []}}, field: spec.kubeadm.kubelet}
- {name: unknown document, spec: {kubeadm: {etcd: {}}}, field: spec.kubeadm.etcd}
- {name: unknown field, spec: {workers: []}, field: spec.workers}
# gates and local volumes
- {name: a gate that asks nothing, spec: {rollout: {gates: [{apiVersion: v1, kind: Pod}]}}, field: "spec.rollout.gates[0]", says: "set condition, field or both"}
- {name: a field without values, spec: {rollout: {gates: [{apiVersion: v1, kind: Pod, field: status.phase}]}}, field: "spec.rollout.gates[0].field", says: either values or equalsField}
- {name: values without a field, spec: {rollout: {gates: [{apiVersion: v1, kind: Pod, condition: Ready, values: [a]}]}}, field: "spec.rollout.gates[0].field", says: either values or equalsField}
- {name: a gate without a kind, spec: {rollout: {gates: [{apiVersion: v1, condition: Ready}]}}, field: "spec.rollout.gates[0].kind", says: is required}
- {name: a gate without an API version, spec: {rollout: {gates: [{kind: Pod, condition: Ready}]}}, field: "spec.rollout.gates[0].apiVersion", says: is required}
- {name: a built-in gate with a namespace, spec: {rollout: {gates: [{builtIn: Applications, namespace: web}]}}, field: "spec.rollout.gates[0].builtIn", says: can only have settle}
- {name: a gate for objects that is turned off, spec: {rollout: {gates: [{apiVersion: v1, kind: Pod, condition: Ready, enabled: false}]}}, field: "spec.rollout.gates[0].enabled", says: only for builtIn}
- {name: an unknown built-in gate, spec: {rollout: {gates: [{builtIn: Storage}]}}, field: "spec.rollout.gates[0].builtIn"}
- {name: a gate with JSONPath, spec: {rollout: {gates: [{apiVersion: v1, kind: Pod, field: "{.status.phase}", values: [a]}]}}, field: "spec.rollout.gates[0].field", says: JSONPath}
- {name: a gate on Secrets, spec: {rollout: {gates: [{apiVersion: v1, kind: Secret, field: data.key, values: [a]}]}}, field: "spec.rollout.gates[0].kind", says: must not be Secret}
- {name: a resource as kind, spec: {rollout: {gates: [{apiVersion: v1, kind: pods, condition: Ready}]}}, field: "spec.rollout.gates[0].kind", says: such as Volume}
- {name: a group without version, spec: {rollout: {gates: [{apiVersion: longhorn.io, kind: Volume, condition: Ready}]}}, field: "spec.rollout.gates[0].apiVersion", says: such as apps/v1}
- {name: a selector with a colon, spec: {rollout: {gates: [{apiVersion: v1, kind: Pod, condition: Ready, selector: "app: db"}]}}, field: "spec.rollout.gates[0].selector", says: label selector}
- {name: an unknown policy for local volumes, spec: {rollout: {localVolumes: Delete}}, field: spec.rollout.localVolumes}
