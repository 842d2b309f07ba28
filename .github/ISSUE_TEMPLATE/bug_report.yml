name: Bug report
description: Something does not work as the documentation says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Do not report a vulnerability here. SECURITY.md says how to report it in private.
  - type: textarea
    id: what-happened
    attributes:
      label: What did you do, and what happened?
      description: The command or the change, its output, and what you expected instead.
    validations:
      required: true
  - type: textarea
    id: archive
    attributes:
      label: Support archive
      description: >-
        Run `sealcluster support`, or `kubectl seal support NAME -n NAMESPACE` for a cluster of an operator, and attach
        the archive. It has no keys or passwords that SealCluster knows of, but it has names and addresses of your hosts
        and the output of failed scripts. Read it first. If you cannot attach it, paste `sealcluster version`.
    validations:
      required: true
  - type: input
    id: hosts
    attributes:
      label: Hosts
      description: Operating system, architecture, and where they run.
      placeholder: Debian 13, amd64, virtual machines
