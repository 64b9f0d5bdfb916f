#!/usr/bin/env bash
# Times "flymq-cli topics list" beside "kafka-topics --list": whole processes, in turns, against one FlyMQ broker.
#   bench/cli/topics-list.sh [ROUNDS] [TOPICS]
# FLYMQ_BINARY=… and FLYMQ_CLI=… measure other builds than those in dist/. KAFKA_PEER names Kafka (CONTRIBUTING.md).
# The machine must be quiet.
set -euo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C
rounds=${1:-11}
topics=${2:-100}
flymq=${FLYMQ_BINARY:-dist/flymq}
cli=${FLYMQ_CLI:-dist/flymq-cli}
run_class=eng/kafka/run-class.sh
"$run_class" --version > /dev/null
[ -x "$flymq" ] && [ -x "$cli" ] || ./publish.sh --unordered

work=$(mktemp -d)
"$flymq" --data_dir "$work/data" --listeners clients=127.0.0.1:19092 --metadata.listen 127.0.0.1:19093 \
  --observability.metrics.listen 127.0.0.1:19094 --health.listen 127.0.0.1:19095 --admin.listen 127.0.0.1:19096 > "$work/log" 2>&1 &
broker=$!
trap 'kill $broker 2> /dev/null || true; wait; rm -rf "$work"' EXIT
until grep -q '^Try:' "$work/log"; do
  kill -0 $broker 2> /dev/null || { cat "$work/log" >&2; exit 1; }
  sleep 0.1
done

ask() { "$cli" --url http://127.0.0.1:19096 --data-dir "$work/data" "$@"; }
ours() { ask topics list; }
theirs() { "$run_class" org.apache.kafka.tools.TopicCommand --bootstrap-server 127.0.0.1:19092 --list; }
for ((topic = 0; topic < topics; topic++)); do ask topics create "topic-$topic" > /dev/null; done

# This also fills the page cache.
ours | awk 'NR > 1 { print $1 }' | sort > "$work/ours.names"
theirs | grep -v '^__' | sort | diff "$work/ours.names" - || { echo "The two lists differ." >&2; exit 1; }

for ((round = 0; round < rounds; round++)); do
  for side in ours theirs; do
    began=${EPOCHREALTIME/./}
    $side > /dev/null
    echo $((${EPOCHREALTIME/./} - began)) >> "$work/$side"
  done
done
# Prints the median, the least and the most, in milliseconds.
spread() { sort -n "$work/$1" | awk '{ t[NR] = $1 / 1000 } END { print t[int((NR + 1) / 2)], t[1], t[NR] }'; }
echo "$(spread ours) $(spread theirs)" | awk -v rounds="$rounds" -v topics="$topics" '{
  printf "%d topics, medians of %d rounds\n", topics, rounds
  printf "flymq-cli topics list  %6.0f ms (%.0f to %.0f)\n", $1, $2, $3
  printf "kafka-topics --list    %6.0f ms (%.0f to %.0f)\n", $4, $5, $6
  printf "ratio                  %6.3f\n", $1 / $4 }'
