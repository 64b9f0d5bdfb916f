#!/usr/bin/env bash
# Installs the Debian packages that are missing, as root or with sudo. Ends with 1 if one stays missing.
#   eng/debian-packages.sh WHAT:PACKAGE…   WHAT is a program of the package, or the absolute path of one of its files
set -uo pipefail

missing=()
for need in "$@"; do
  what=${need%%:*}
  if [[ $what == /* ]]; then [ -e "$what" ]; else command -v "$what" > /dev/null; fi || missing+=("${need##*:}")
done
[ ${#missing[@]} -gt 0 ] || exit 0

root=()
if [ "$(id -u)" -ne 0 ]; then
  sudo -n true 2> /dev/null || { echo "Missing, and not installed for want of root: ${missing[*]}" >&2; exit 1; }
  root=(sudo -n)
fi

# The linters and the tests install at the same time in CI, and apt refuses a second caller.
exec 9< "$0" && flock 9
echo "Installing ${missing[*]}"
# Debian starts a service with its package. The tests start a Prometheus of their own, and none stays behind.
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ]; then
  trap '"${root[@]}" rm -f $policy' EXIT
  printf '#!/bin/sh\nexit 101\n' | "${root[@]}" tee $policy > /dev/null && "${root[@]}" chmod +x $policy
fi

install() {
  "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"
}
if ! { install || { "${root[@]}" apt-get update -qq && install; }; } > /dev/null; then
  echo "Could not install ${missing[*]}" >&2
  exit 1
fi
[[ " ${missing[*]} " != *" prometheus "* ]] || "${root[@]}" update-rc.d prometheus disable > /dev/null
