set -euo pipefail
source /opt/test/prelude.sh

# Stands in for an engine, in the machine's own network.
docker() {
  case $1 in
    load) [ -f "$3" ] ;;
    run) create_container flymq "${*: -1}"; in_container flymq > /tmp/container.log 2>&1 & ready ;;
    logs) cat /tmp/container.log ;;
    exec) shift; [ "$1" != --interactive ] || shift; in_container "$@" ;;
    *) return 1 ;;
  esac
}
manual 'docker load' > /tmp/shown
password=$(grep -oP 'admin +password \K\S+' /tmp/shown)
volume=/tmp/flymq/rootfs/var/lib/flymq
prints 10001 stat -c %u "/proc/$(< $volume/.lock)"
manual 'docker exec' > /tmp/shown
grep -x hello /tmp/shown

login=(-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=admin -X "sasl.password=$password")
put again "${login[@]}"
fails_with 'Failed to acquire metadata' kcat -L -m 1 -b 10.89.0.254:9092
config=/tmp/oci/$(jq -r '.[0].Config' /tmp/oci/manifest.json)
mapfile -t check < <(jq -r '.config.Healthcheck.Test[1:][]' "$config")
prints OK in_container flymq "${check[@]}"
grep -F 'SIL OPEN FONT LICENSE' /tmp/flymq/rootfs/usr/share/doc/flymq/THIRD-PARTY-NOTICES
grep -F '/usr/share/doc/libc6/copyright' /tmp/flymq/rootfs/usr/share/doc/flymq/THIRD-PARTY-NOTICES
grep -F 'GNU LESSER GENERAL PUBLIC LICENSE' /tmp/flymq/rootfs/usr/share/common-licenses/LGPL-2.1
prints 401 curl --silent --output /dev/null --write-out '%{http_code}' 10.89.0.254:8080/api/v1/topics
prints 401 curl --silent --output /dev/null --write-out '%{http_code}' 10.89.0.254:8081/subjects
prints '[]' curl --silent --user "admin:$password" 10.89.0.254:8081/subjects
stop $volume
fails_with 'No broker answers' in_container flymq "${check[@]}"

FLYMQ_SECURITY_PROTOCOLS=clients=PLAINTEXT FLYMQ_SECURITY_ALLOW_ANONYMOUS=true in_container flymq > /tmp/container.log 2>&1 &
ready
prints 'hello again' get
prints '[]' curl --silent 10.89.0.254:8081/subjects

prints "$(tail -n 6 Containerfile)" jq -r '.config |
  (.Healthcheck | "HEALTHCHECK --interval=\(.Interval / 1e9)s --timeout=\(.Timeout / 1e9)s --start-period=\(.StartPeriod / 6e10)m CMD \(.Test[1:])"),
  "ENV \(.Env[-1])", "USER \(.User)", "VOLUME \(.Volumes | keys[])",
  "EXPOSE \(.ExposedPorts | keys | map(rtrimstr("/tcp")) | join(" "))", "ENTRYPOINT \(.Entrypoint)"' "$config"
