#!/bin/sh
# Makes sudo-rs and the coreutils in Rust the system's own. Debian installs them beside the originals.
set -eu
root=$1
ln -sf /usr/lib/cargo/bin/sudo "$root/usr/bin/sudo"
for program in "$root"/usr/lib/cargo/bin/coreutils/*; do
    name=${program##*/}
    # Others come from other packages, such as kill and hostname.
    if grep -qx "/usr/bin/$name" "$root/var/lib/dpkg/info/coreutils.list"; then
        ln -sf "/usr/lib/cargo/bin/coreutils/$name" "$root/usr/bin/$name"
    fi
done
