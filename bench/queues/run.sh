#!/usr/bin/env bash
# Measures share groups of FlyMQ and of Apache Kafka, on one node. Core 0 has the broker, core 1 the Java clients.
#   run.sh [SECONDS [ROUNDS [BROKERS [RECORDS]]]]
# BROKERS is a list such as flymq,flymq-interval,kafka,kafka-flush. Each measurement is a new group, which reads the
# same RECORDS of 100 bytes until they or the SECONDS are over. The variable CODEC names their compression.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
peer=${KAFKA_PEER:-$root/../shared/peers/kafka}
binary=${FLYMQ_BINARY:-$root/dist/flymq}
[ -x "$binary" ] || { echo "$binary is missing: run ./publish.sh, or set FLYMQ_BINARY." >&2; exit 1; }
[ -d "$peer/libs" ] || { echo "Apache Kafka is not in $peer: set KAFKA_PEER (see CONTRIBUTING.md)." >&2; exit 1; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
taskset -c 1 java -XX:+UseSerialGC -Dlog4j2.level=OFF -cp "$peer/libs/*" -Xlog:disable \
  "$root/bench/queues/Queues.java" "$binary" "$root/eng/kafka" "$folder" "${1:-8}" "${2:-3}" "${3:-flymq,flymq-interval,kafka,kafka-flush}" "${4:-4000000}"
