# Runs the commands of docs/cluster.md on the machines a to e. Each has a network and a data folder of its own.
set -euo pipefail
source /opt/test/prelude.sh
{ set +x; } 2> /dev/null
export PATH=/srv/dist/FlyMQ.Server/bin/Release/net11.0:/srv/dist/FlyMQ.Cli/bin/Release/net11.0:$PATH
export JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 KAFKA_PEER=/opt/kafka
for tool in metadata-quorum:MetadataQuorumCommand reassign-partitions:reassign.ReassignPartitionsCommand \
  leader-election:LeaderElectionCommand cluster:ClusterTool; do
  printf '#!/bin/sh\nexec /opt/test/kafka/run-class.sh org.apache.kafka.tools.%s "$@"\n' "${tool#*:}" > "/usr/bin/kafka-${tool%:*}.sh"
done
chmod +x /usr/bin/kafka-*.sh
mkdir -p /var/lib/flymq
number=0
for machine in a b c d e; do
  echo "10.89.0.$((++number)) $machine" >> /etc/hosts
  mkdir -p -m 700 /tmp/data/$machine
  touch /run/$machine && unshare --net=/run/$machine ip link set lo up
  ip link add name "to-$machine" up master lan type veth peer name eth0 netns /run/$machine
  nsenter --net=/run/$machine sh -c "ip address add 10.89.0.$number/24 dev eth0 && ip link set eth0 up"
done

# Runs the shell commands $2 on the machine $1.
on() { nsenter --net="/run/$1" unshare --mount bash -ec "mount --bind /tmp/data/$1 /var/lib/flymq; $2"; }
# Prints the one block of the page that contains $1, and notes that it was used.
block() { grep -lF -e "$1" /opt/blocks/* | tee -a /tmp/used | xargs cat; }
# Starts a node on the machine $1 with the line of the block $2, after the sed script $3.
start() { on "$1" "$(block "$2" | sed "${3:-}")" >> "/tmp/$1.log" 2>&1 & }
start_voter() { start "$1" '--node.rack east' "s/id 1 --node.rack east/id $2 --node.rack $3/"; }
start_voters() {
  start_voter a 1 east && start_voter b 2 north && start_voter c 3 south
  serve a b c
  password=$(< /tmp/data/a/admin-password)
  export password
}
serve() { for machine; do on "$machine" "$(declare -f ready); ready"; done; }
lose() { for machine; do kill -9 "$(< "/tmp/data/$machine/.lock")" && flock "/tmp/data/$machine/.lock" true; done; }
wipe() { for machine; do find "/tmp/data/$machine" -mindepth 1 -delete; done; }
eventually() { for _ in {1..120}; do "$@" && return; sleep 1; done; return 1; }
client() { kcat -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=admin -X "sasl.password=$password" "$@"; }
orders_at() { client -C -b "$1:9092" -t orders -eq | sort -n; }
# Whether the jq condition $1 holds for the cluster's metadata.
holds() { client -LJ -b a:9092 | jq -e "[.topics[] | select(.topic == \"orders\").partitions[]] as \$orders | $1" > /dev/null; }
in_sync() { holds "all(.topics[].partitions[]; (.isrs | length) == (.replicas | length))"; }
PS4='+ $SECONDS s: '
set -x

: Three empty machines form a cluster.
on a "$(block 'flymq cluster secret')"
start_voters
on a "$(block 'cluster status')"
holds 'all($orders[]; [.replicas[].id] | sort == [1, 2, 3])'
lose a b c && wipe a b c

: One node grows into three, with its records, its group and its password.
mv /etc/flymq /etc/later
on a 'flymq --node.id 1' >> /tmp/a.log 2>&1 &
serve a
on a 'flymq-cli topics create orders --partitions 6
  for p in 0 1 2 3 4 5; do seq $((p * 100 + 1)) $((p * 100 + 100)) | kcat -P -b localhost:9092 -t orders -p $p; done
  kcat -b localhost:9092 -G billing -X auto.offset.reset=earliest -eq orders | wc -l | grep -x 600'
stop /tmp/data/a
mv /etc/later /etc/flymq
start_voters
on a "$(block '--replicas 3')"
holds 'all(.topics[].partitions[]; [.isrs[].id] | sort == [1, 2, 3])'
echo 601 | client -P -b b:9092 -t orders -p 0
prints 601 client -b c:9092 -G billing -X auto.offset.reset=earliest -eq orders

: A fourth node gets its share.
start d '--node.id 4'
serve d
on a "$(block 'balance --throttle')"
holds 'any($orders[].isrs[]; .id == 4)'

: The tools of Kafka describe the quorum, and move a partition to fewer replicas.
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-512 \
  "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"admin\" password=\"$password\";" > admin.properties
tools=$(block 'kafka=(')
on a "$tools" | tee /tmp/tools
prints '1 2 3' bash -c "awk '\$NF ~ /^(Leader|Follower)\$/ { print \$1 }' /tmp/tools | sort | paste -sd ' '"
grep -E '^4\s.*Observer' /tmp/tools
grep -F 'Reassignment of partition orders-0 is completed.' /tmp/tools
grep -F 'Clearing broker-level throttles' /tmp/tools
eventually holds '$orders[0] | .leader == 4 and [.replicas[].id] == [4, 1]'
eval "$(head -n 1 <<< "$tools")"
fails_with 'voters of FlyMQ are fixed' kafka-metadata-quorum.sh "${kafka[@]}" remove-controller --controller-id 3 --controller-directory-id AAAAAAAAAAAAAAAAAAAAAQ

: A consumer in the rack of node 4 reads from it what another node leads.
echo '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 4, 2]}]}' > move.json
kafka-reassign-partitions.sh "${kafka[@]}" --reassignment-json-file move.json --execute
eventually holds '$orders[0] | .leader == 1 and (.isrs | length) == 3'
prints "$(seq 601)" bash -c "$(block client.rack) -d fetch,topic 2> /tmp/fetches | sort -n"
grep -E 'orders \[0\]: migrating from broker 1 to 4' /tmp/fetches

: A voter is replaced at another address, and its old folder is refused.
lose c
start e '--cluster.address'
serve e
eventually in_sync
holds 'any(.brokers[]; .id == 3 and .name == "e:9092")'
fails_with 'was replaced' on c "$(block '--node.rack east' | sed 's/id 1/id 3/')"

: A node restarts when that is safe.
on a "$(block 'can-stop 2')"
stop /tmp/data/b
fails_with 'cannot be stopped' on a 'flymq-cli cluster can-stop 1'
start_voter b 2 north
serve b
on a "$(block 'cluster finalize')"

: The fourth node is retired.
on a 'flymq-cli cluster drain 4 --yes'
stop /tmp/data/d
eval "$(block 'kafka-cluster.sh')"
fails_with 'There is: 1, 2, 3' on a 'flymq-cli cluster can-stop 4'
eventually in_sync
prints "$(seq 601)" orders_at e

: Two voters are lost, and the third makes a cluster again.
lose a b e && wipe b c e
on a "$(block 'cluster recover')" | tee /tmp/recovery
grep -F 'the voters 2 and 3 are given up' /tmp/recovery
start_voters
eventually in_sync
echo 602 | client -P -b b:9092 -t orders -p 1
stop /tmp/data/a
prints "$(seq 602)" orders_at c
prints 602 client -b c:9092 -G billing -X auto.offset.reset=earliest -eq orders

: No block of the page was left out, but the one that needs the checkout.
prints './run.sh cluster' bash -c 'ls /opt/blocks/* | grep -vxFf /tmp/used | xargs cat'
