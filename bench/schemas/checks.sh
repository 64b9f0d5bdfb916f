#!/usr/bin/env bash
# Measures the produce rate of a topic that checks the ids of its values, beside one that checks nothing. Both get the same records, in turns.
#   bench/schemas/checks.sh [PAIRS] [SECONDS]
# Prints the median of the pairs' ratios for records of 1 KiB and of 100 bytes, in batches of 16 KiB. The broker is on core 0, the load on core 1.
# FLYMQ_BINARY=… measures another build than dist/flymq. PAYLOAD=true also decodes each value. The machine must be quiet.
set -euo pipefail
cd "$(dirname "$0")/../.."
pairs=${1:-7}
seconds=${2:-3}
flymq=${FLYMQ_BINARY:-dist/flymq}
load=bench/FlyMQ.Load/bin/Release/net11.0/flymq-load
[ -x "$flymq" ] || ./publish.sh
dotnet build bench/FlyMQ.Load -c Release -v quiet -tl:off -nologo > /dev/null
work=$(mktemp -d)
taskset -c 0 "$flymq" --data_dir "$work/data" --listeners clients=127.0.0.1:19292 --metadata.listen 127.0.0.1:19293 --admin.listen 127.0.0.1:19296 \
  --schemas.listen 127.0.0.1:19297 --observability.metrics.listen 127.0.0.1:19294 --health.listen 127.0.0.1:19295 --security.admin_password a-secret > "$work/log" 2>&1 &
broker=$!
trap 'kill "$broker"; wait "$broker" || true; rm -rf "$work"' EXIT

ask() { curl -sS --fail-with-body --retry 30 --retry-connrefused --retry-delay 1 -u admin:a-secret -H 'Content-Type: application/json' "$@"; }
topics=http://127.0.0.1:19296/api/v1/topics

# Prints the MB/s of a new topic. $1 is its name, $2 whether it checks, $3 the size of a record, $4 the id of its schema.
rate() {
  local payload=false
  [ "$2" = false ] || payload=${PAYLOAD:-false}
  ask "$topics" -d "{\"name\": \"$1\", \"partitions\": 10, \"configs\": {\"confluent.value.schema.validation\": \"$2\", \"flymq.schema.validation.payload\": \"$payload\"}}" > /dev/null
  taskset -c 1 "$load" produce --bootstrap 127.0.0.1:19292 --topic "$1" --partitions 10 --partitions-per-request 10 \
    --record-bytes "$3" --batch-records $((16384 / $3)) --schema-id "$4" --seconds "$seconds" --warmup 0.5 | awk '{ print $3 }'
  ask -X DELETE "$topics/$1" > /dev/null
}

for bytes in 1024 100; do
  # Any bytes of this length are a value of the schema.
  schema="{\"type\": \"fixed\", \"name\": \"Value\", \"size\": $((bytes - 5))}"
  id=$(ask "http://127.0.0.1:19297/subjects/on-$bytes-value/versions" -d "$(jq -c '{schema: tojson}' <<< "$schema")" | jq .id)
  for ((pair = 0; pair < pairs; pair++)); do
    # Who is first takes turns.
    if ((pair % 2)); then
      on=$(rate "on-$bytes" true "$bytes" "$id") off=$(rate off false "$bytes" "$id")
    else
      off=$(rate off false "$bytes" "$id") on=$(rate "on-$bytes" true "$bytes" "$id")
    fi
    echo "$bytes bytes, pair $((pair + 1)): $on MB/s with the check, $off without" >&2
    awk -v on="$on" -v off="$off" 'BEGIN { print on / off }'
  done | sort -n | awk -v bytes="$bytes" '
    { r[NR] = $1 }
    END { printf "records of %d bytes: median ratio %.3f, from %.3f to %.3f, %d pairs\n", bytes, (r[int((NR + 1) / 2)] + r[int(NR / 2) + 1]) / 2, r[1], r[NR], NR }'
done
