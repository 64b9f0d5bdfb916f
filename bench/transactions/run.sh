#!/usr/bin/env bash
# Measures transactions per second on one node of FlyMQ and of Apache Kafka, with 1 and with 16 Java producers:
# run.sh [SECONDS [ROUNDS [flymq,flymq-interval,kafka,kafka-flush]]]. Core 0 has the broker, core 1 the producers.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
peer=${KAFKA_PEER:-$root/../shared/peers/kafka}
binary=${FLYMQ_BINARY:-$root/dist/flymq}
[ -x "$binary" ] || { echo "$binary is missing: run ./publish.sh, or set FLYMQ_BINARY." >&2; exit 1; }
[ -d "$peer/libs" ] || { echo "Apache Kafka is not in $peer: set KAFKA_PEER (see CONTRIBUTING.md)." >&2; exit 1; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
taskset -c 1 java -XX:+UseSerialGC -Dlog4j2.level=OFF -cp "$peer/libs/*" -Xlog:disable \
  "$root/bench/transactions/Transactions.java" "$binary" "$peer" "$folder" "${1:-10}" "${2:-3}" "${3:-flymq,flymq-interval,kafka,kafka-flush}"
