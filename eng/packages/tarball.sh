#!/usr/bin/env bash
# Makes the tarball. Its one folder is laid out like /usr/local.
source "$(dirname "$0")/prelude.sh"

stage "$work/flymq-$version" /usr/local
archive -c -C "$work" "flymq-$version" | gzip -n > "$dist/flymq-$version-$runtime.tar.gz"
