#!/usr/bin/env bash
# Measures how long a partition takes no records when its leader is killed or hangs, with three nodes of FlyMQ and of
# Apache Kafka, and what an idle node has in memory: run.sh [ROUNDS [flymq,kafka]]. docs/benchmarks.md has the method.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
peer=${KAFKA_PEER:-$root/../shared/peers/kafka}
binary=${FLYMQ_BINARY:-$root/dist/flymq}
[ -x "$binary" ] || { echo "$binary is missing: run ./publish.sh, or set FLYMQ_BINARY." >&2; exit 1; }
[ -d "$peer/libs" ] || { echo "Apache Kafka is not in $peer: set KAFKA_PEER (see CONTRIBUTING.md)." >&2; exit 1; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dlog4j2.level=OFF -cp "$peer/libs/*" -Xlog:disable \
  "$root/bench/failover/Failover.java" "$binary" "$root/eng/kafka" "$folder" "${1:-3}" "${2:-flymq,kafka}"
