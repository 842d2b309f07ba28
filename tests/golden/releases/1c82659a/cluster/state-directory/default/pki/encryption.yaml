apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - secretbox:
      keys:
      - {name: key1, secret: /VysZm5uGxqDOQn8/4MvVVfT9gXVhDEQ7Gj+Gs9a4Do=}
  - identity: {}
