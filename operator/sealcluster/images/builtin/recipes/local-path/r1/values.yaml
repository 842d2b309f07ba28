# The directory on each host below which new volumes are made.
path: /opt/local-path-provisioner
# Whether claims without a storage class get this one.
defaultClass: true
