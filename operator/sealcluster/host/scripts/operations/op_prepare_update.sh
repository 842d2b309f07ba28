# Unpacks the parts of the host's next update beside what it runs, and pulls the container images that it lacks.
# Uses: store images
# Inputs: directory parts version role images
unpack_ahead "$R$directory"
only_missing=1
pull_images "$R$directory/bin/kubeadm"
