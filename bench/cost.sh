#!/usr/bin/env bash
# Measures what a part of the broker costs while it is written to, in CPU seconds per GB. One broker has the part on and another has it off. Both are loaded at the same time, because the speed of a
# virtual machine changes from second to second by more than the part costs. Prints the median of the pairs' ratios, with its distribution-free interval.
#   bench/cost.sh observability [PAIRS] [SECONDS]   scrapes, health checks, and traces of a tenth of the requests, sent to somebody who takes them
#   bench/cost.sh security [PAIRS] [SECONDS]        a client that has logged in, access rules, and the audit trail; without TLS
# FLYMQ_BINARY=… measures another build than dist/flymq. BASELINE_BINARY=… is the one that runs with it off: an older build tells what counting itself costs.
# Brokers on core 0, loads on core 1, 1 KiB records, 100 partitions, acks=all. The machine must be quiet.
set -euo pipefail
cd "$(dirname "$0")/.."
part=${1:-}
[[ $part == observability || $part == security ]] || { sed -n '4,5s/^# *//p' "$0" >&2; exit 2; }
pairs=${2:-11}
seconds=${3:-6}
flymq=${FLYMQ_BINARY:-dist/flymq}
baseline=${BASELINE_BINARY:-$flymq}
load=bench/FlyMQ.Load/bin/Release/net11.0/flymq-load
[ -x "$flymq" ] || ./publish.sh
dotnet build bench/FlyMQ.Load -c Release -v quiet -tl:off -nologo > /dev/null
work=$(mktemp -d)
pids=()
brokers=()
trap 'kill "${pids[@]}" "${brokers[@]}" 2> /dev/null || true; wait 2> /dev/null || true; rm -rf "$work"' EXIT

# A build from before the page, or from when its keys were called otherwise, has nothing to switch off that this knows.
off=()
"$baseline" config print 2> /dev/null | grep -q 'observability.metrics.enabled' && off+=(--observability.metrics.enabled false)
"$baseline" config print 2> /dev/null | grep -q 'health.enabled' && off+=(--health.enabled false)
user=
if [ "$part" = observability ]; then
  taskset -c 1 "$load" sink --port 19318 > "$work/sink.log" 2>&1 &
  pids+=($!)
  # Each broker has half a core. So whatever goes by the clock comes half as often as by default, and costs as much for a GB as in a broker that has all of it.
  on=(--observability.tracing.max_spans_per_second 500 --health.probe_interval_ms 2000 --health.canary_interval_ms 10000
    --observability.metrics.listen 127.0.0.1:19094 --observability.tracing.enabled true --observability.tracing.sample_rate 0.1
    --observability.tracing.endpoint http://127.0.0.1:19318 --observability.tracing.protocol http/protobuf)
else
  # Everything else is the same on both sides. The user is no super user, for whom no rule would be looked at.
  user=admin:a-secret@
  on=("${off[@]}" --security.protocols clients=SASL_PLAINTEXT --security.admin_password a-secret --authorization.enabled true --authorization.super_users User:root
    --authorization.roles User:admin=producer)
  off+=(--audit.enabled false)
fi
start_both() {
  taskset -c 0 "$flymq" --data_dir "$work/on" --listeners clients=127.0.0.1:19092 --metadata.listen 127.0.0.1:19093 --health.listen 127.0.0.1:19095 --admin.listen 127.0.0.1:19096 "${on[@]}" > "$work/on.log" 2>&1 &
  brokers=($!)
  taskset -c 0 "$baseline" --data_dir "$work/off" --listeners clients=127.0.0.1:19192 --metadata.listen 127.0.0.1:19193 ${off[@]+"${off[@]}"} > "$work/off.log" 2>&1 &
  brokers+=($!)
  for port in 19092 19192; do
    for ((try = 0; try < 300; try++)); do ss -ltnH "sport = :$port" | grep -q . && break; sleep 0.1; done
  done
}

stop_both() {
  if [ "$part" = observability ]; then
    # Without spans that arrived this would have measured something else.
    curl -s http://127.0.0.1:19094/metrics | awk '/^flymq_trace_spans_exported_total/ { sent = $2 } END { exit !(sent > 0) }' || { echo "no span was exported" >&2; exit 1; }
  elif ! grep -q access.granted "$work/on/audit/audit.log"; then
    echo "the audit trail has no access" >&2
    exit 1
  fi
  kill "${brokers[@]}"
  wait "${brokers[@]}"
  rm -rf "$work/on" "$work/off"
}

broker_pid() { ss -ltnpH "sport = :$1" | sed -nE 's/.*pid=([0-9]+).*/\1/p' | head -1; }
cpu() { awk -v hz="$(getconf CLK_TCK)" '{ print ($14 + $15) / hz }' "/proc/$1/stat"; }

# CPU seconds per GB
measure() {
  local port=$1 pid before after out scraper= login=
  pid=$(broker_pid "$port")
  [ "$port" = 19192 ] || login=$user
  if [ "$port$part" = 19092observability ]; then
    while :; do taskset -c 1 curl -s -o /dev/null --compressed http://127.0.0.1:19094/metrics; sleep 2; done &
    scraper=$!
  fi
  before=$(cpu "$pid")
  out=$(taskset -c 1 "$load" produce --topic load --partitions 100 --partitions-per-request 10 --bootstrap "${login}127.0.0.1:$port" --seconds "$seconds" --warmup 0)
  # What is unsettled and unsent yet belongs to it.
  sleep 1
  after=$(cpu "$pid")
  [ -z "$scraper" ] || kill "$scraper"
  awk -v s="$seconds" -v c="$(echo "$after $before" | awk '{ print $1 - $2 }')" '{ printf "%.4f %.0f", c / ($3 * s / 1000), $3 }' <<< "$out"
}

measure_both() {
  measure "$1" > "$work/$1" &
  local first=$!
  measure "$2" > "$work/$2"
  wait $first
  with=$(< "$work/19092") without=$(< "$work/19192")
}

for ((pair = 0; pair < pairs; pair++)); do
  # New brokers for each ten pairs: the disk would fill, and two processes differ a little for all their life. Their first load does not count.
  if ((pair % 10 == 0)); then
    ((pair == 0)) || stop_both
    start_both
    measure_both 19092 19192
  fi
  # Who is first takes turns.
  if ((pair % 2)); then measure_both 19092 19192; else measure_both 19192 19092; fi
  echo "$with $without" | awk -v p=$((pair + 1)) '{ printf "pair %d: on %.3f CPU-s/GB at %d MB/s, off %.3f at %d, ratio %.4f\n", p, $1, $2, $3, $4, $1 / $3 }' >&2
  echo "$with $without" | awk '{ printf "%.6f\n", $1 / $3 }' >> "$work/ratios"
done
stop_both
sort -n "$work/ratios" | awk '
  { r[NR] = $1 }
  END {
    # The median lies between the k-th smallest and the k-th largest with a probability that the binomial distribution tells.
    n = NR; tail = 0; k = 0; c = 1
    for (i = 0; i < n / 2; i++) { p = c / 2 ^ n; if (tail + p > 0.025) break; tail += p; k = i + 1; c = c * (n - i) / (i + 1) }
    k = k < 1 ? 1 : k
    m = n % 2 ? r[(n + 1) / 2] : (r[n / 2] + r[n / 2 + 1]) / 2
    printf "median ratio on / off %.4f (%+.1f %%), at least 95 %% interval %.4f to %.4f, %d pairs\n", m, (m - 1) * 100, r[k], r[n + 1 - k], n
  }'
