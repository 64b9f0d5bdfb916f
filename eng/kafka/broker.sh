#!/usr/bin/env bash
# Runs one node of Apache Kafka on loopback until SIGTERM. It is its own controller, on PORT + 1.
#   eng/kafka/broker.sh DATA_DIR PORT [key=value …]
# Each key=value is a line of Kafka's configuration, and wins over those below. The nodes of a cluster need the same
# KAFKA_CLUSTER_ID at their first start. The variables of run-class.sh apply too.
set -euo pipefail
[ $# -ge 2 ] || { echo "usage: $0 DATA_DIR PORT [key=value …]" >&2; exit 2; }
run_class=$(dirname "$0")/run-class.sh
folder=$(realpath -m "$1")
clients=127.0.0.1:$2 controller=127.0.0.1:$(($2 + 1))
config=$folder/server.properties

settings=(
  "log.dirs=$folder/logs"
  node.id=1
  'process.roles=broker,controller'
  "listeners=PLAINTEXT://$clients,CONTROLLER://$controller"
  "advertised.listeners=PLAINTEXT://$clients"
  controller.listener.names=CONTROLLER
  "controller.quorum.voters=1@$controller"
  # Kafka's own topics would wait for three nodes.
  offsets.topic.replication.factor=1
  transaction.state.log.replication.factor=1
  transaction.state.log.min.isr=1
  share.coordinator.state.topic.replication.factor=1
  share.coordinator.state.topic.min.isr=1
  # As in FlyMQ, the first member of a group waits for no others.
  group.initial.rebalance.delay.ms=0
)
mkdir -p "$folder"
printf '%s\n' "${settings[@]}" "${@:3}" > "$config"

if [ ! -e "$folder/logs/meta.properties" ]; then
  id=${KAFKA_CLUSTER_ID:-$(head -c 16 /dev/urandom | base64 | tr '+/' 'AB' | tr -d =)}
  KAFKA_HEAP=-XX:TieredStopAtLevel=1 "$run_class" kafka.tools.StorageTool format --cluster-id="$id" --config "$config"
fi

# G1 is the collector of Kafka's own start script. On one core the JVM would choose another.
KAFKA_HEAP="${KAFKA_HEAP:--Xms1g -Xmx1g} -XX:+UseG1GC" exec "$run_class" kafka.Kafka "$config"
