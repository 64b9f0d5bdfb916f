set -euo pipefail
source /opt/test/prelude.sh

# Stands in for "docker compose up": each node runs from the image in a network of its own, with the file's variables.
docker() {
  local id network variables
  set -a && source .env && set +a
  python3 -c 'import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin)["services"], sys.stdout)' < compose.yaml > /tmp/services.json
  for id in 1 2 3; do echo "10.89.0.$id flymq-$id" >> /etc/hosts; done
  for id in 1 2 3; do
    create_container "flymq-$id" "$(jq -r ".[\"flymq-$id\"].image" /tmp/services.json)"
    network=/run/network-$id
    touch $network && unshare --net=$network ip link set lo up
    ip link add name "node$id" up master lan type veth peer name eth0 netns $network
    nsenter --net=$network sh -c "ip address add 10.89.0.$id/24 dev eth0 && ip link set eth0 up"
    mapfile -t variables < <(jq -r --arg node "flymq-$id" \
      '.[$node].environment | to_entries[] | "\(.key)=\(.value | sub("[$]{(?<name>\\w+).*}"; env[.name] // ""))"' /tmp/services.json)
    nsenter --net=$network env "${variables[@]}" bash -c "in_container flymq-$id" > "/tmp/flymq-$id.log" 2>&1 &
  done
}
rm -f deploy/compose/.env
manual 'docker compose up'
export -f ready
for id in 1 2 3; do
  nsenter --net=/run/network-$id bash -c ready
  prints OK nsenter --net=/run/network-$id bash -c "in_container flymq-$id $(jq -r '.["flymq-1"].healthcheck.test[1:] | join(" ")' /tmp/services.json)"
  # The addresses on loopback are meant as they are.
  prints healthy jq -r .checks.listeners.status <(nsenter --net=/run/network-$id curl --silent localhost:9095/health)
done

login=(-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=admin -X "sasl.password=$FLYMQ_ADMIN_PASSWORD")
put hello -b flymq-1:9092 "${login[@]}"
prints "$(jq -r '.[].ports[] | select(endswith(":19092")) | rtrimstr(":19092")' /tmp/services.json)" \
  jq -r '.brokers | sort_by(.id)[].name' <(kcat -LJ -b flymq-1:19092 "${login[@]}")
for target in $(grep -oE 'flymq-.:[0-9]+' prometheus.yml); do curl --silent --fail "$target/metrics" | grep -x 'flymq_cluster_leader_known 1'; done
prints 401 curl --silent --output /dev/null --write-out '%{http_code}' flymq-1:8081/subjects
curl --silent --fail --user "admin:$FLYMQ_ADMIN_PASSWORD" flymq-1:8081/subjects/s/versions -H 'Content-Type: application/json' -d '{"schema": "\"int\""}'
prints '["s"]' curl --silent --user "admin:$FLYMQ_ADMIN_PASSWORD" flymq-3:8081/subjects
fails_with 'node of a cluster' in_container flymq-1 flymq backup /tmp/copy
stop /tmp/flymq-1/rootfs/var/lib/flymq
prints hello get -b flymq-3:9092 "${login[@]}"

jq -r '.[].volumes[] | select(startswith(".")) | split(":")[0]' /tmp/services.json | xargs ls
ln -s ../../examples/prometheus flymq
promtool check config prometheus.yml
