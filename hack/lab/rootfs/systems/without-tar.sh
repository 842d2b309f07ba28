#!/bin/sh
# Removes tar, which Debian always installs and the minimal images of other distributions lack.
set -eu
root=$1
rm "$root/usr/bin/tar"
