#!/usr/bin/env bash
# Measures transactions per second of FlyMQ and of Apache Kafka. Core 0 has the brokers, core 1 the Java producers.
#   run.sh [--nodes 3] [SECONDS [ROUNDS [BROKERS]]]   with 1 and with 16 producers
#   run.sh [--nodes 3] --count N [BROKERS]            N transactions of 16 producers, and how many were refused
# BROKERS is a list such as flymq,flymq-interval,kafka,kafka-flush. Three nodes have three replicas of everything.
set -euo pipefail
nodes=1 count=0
while [[ ${1:-} == --* ]]; do
  case $1=${2:-} in
    --nodes=[13]) nodes=$2 ;;
    --count=[1-9]*) count=$2 ;;
    *) sed -n '3,5s/^# *//p' "$0" >&2; exit 2 ;;
  esac
  shift 2
done
[ "$count" = 0 ] || set -- 0 0 "${1:-flymq,kafka}"
root=$(cd "$(dirname "$0")/../.." && pwd)
peer=${KAFKA_PEER:-$root/../shared/peers/kafka}
binary=${FLYMQ_BINARY:-$root/dist/flymq}
[ -x "$binary" ] || { echo "$binary is missing: run ./publish.sh, or set FLYMQ_BINARY." >&2; exit 1; }
[ -d "$peer/libs" ] || { echo "Apache Kafka is not in $peer: set KAFKA_PEER (see CONTRIBUTING.md)." >&2; exit 1; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
taskset -c 1 java -XX:+UseSerialGC -Dlog4j2.level=OFF -cp "$peer/libs/*" -Xlog:disable \
  "$root/bench/transactions/Transactions.java" "$binary" "$root/eng/kafka" "$folder" "${1:-10}" "${2:-3}" "${3:-flymq,flymq-interval,kafka,kafka-flush}" \
  "$nodes" "$count"
