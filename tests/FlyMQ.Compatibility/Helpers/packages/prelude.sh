# Runs inside the private machine, before a test's script.
[ $$ = 1 ] && [ -d /opt/blocks ] || { echo "Only machine.sh may run this." >&2; exit 2; }
rm -rf /var/lib/flymq /etc/flymq /opt/feed/flymq*
install /opt/test/systemctl /usr/bin/systemctl
echo '127.0.0.1 localhost' > /etc/hosts
export DOTNET_ROOT=/opt/dotnet DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 NuGetAudit=false NUGET_CERT_REVOCATION_MODE=offline
echo '<configuration><packageSources><clear/><add key="feed" value="/opt/feed"/></packageSources></configuration>' > /nuget.config
trap '[ $? = 0 ] || tail -n 30 /tmp/*.log >&2' EXIT
cd /srv

# Runs the one block of the manual that contains $1.
manual() { source "$(grep -lF -e "$1" /opt/blocks/*)"; }
sudo() { if [ "$1" = -u ]; then runuser -u "$2" -- "${@:3}"; else "$@"; fi; }
ready() { curl --silent --fail --retry 120 --retry-delay 1 --retry-all-errors --output /dev/null localhost:9095/ready; }
# Requires that the command after $1 succeeds, and prints exactly $1.
prints() {
  local output
  output=$("${@:2}")
  [ "$output" = "$1" ]
}
# Requires that the command after $1 fails, and says $1.
fails_with() {
  local output
  if output=$("${@:2}" 2>&1); then return 1; fi
  [[ $output == *"$1"* ]]
}
put() { echo "$1" | kcat -P -b localhost:9092 -t greetings "${@:2}"; }
get() { kcat -C -b localhost:9092 -t greetings -eq "$@" | paste -sd ' '; }
stop() { kill "$(< "$1/.lock")" && flock "$1/.lock" true; }

# Unpacks the image to /tmp/$1, with what an engine adds. Only its volume can be written to.
create_container() {
  local root=/tmp/$1/rootfs
  mkdir -p /tmp/oci
  tar -xf /srv/dist/flymq-*.oci.tar -C /tmp/oci
  umoci unpack --image "/tmp/oci:${2#flymq:}" "/tmp/$1"
  cp /etc/hosts "$root/etc/"
  mount --bind "$root" "$root"
  mount --bind "$root/var/lib/flymq" "$root/var/lib/flymq"
  mount -o remount,bind,ro "$root"
  mount -t proc none "$root/proc"
  mount --rbind /dev "$root/dev"
}
# Runs a command, or else the entry point, in the container $1 as the image's user.
in_container() {
  local config=/tmp/$1/config.json command=("${@:2}")
  [ $# -gt 1 ] || mapfile -t command < <(jq -r '.process.args[]' "$config")
  HOME=/nonexistent chroot --userspec "$(jq -r '.process.user | "\(.uid):\(.gid)"' "$config")" "/tmp/$1/rootfs" "${command[@]}"
}
export -f in_container
set -x
