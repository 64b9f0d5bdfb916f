# shellcheck shell=bash
# The surroundings of docs/migrate.md. DocumentedCommands runs this in a network of its own, with the page's blocks in $TMPDIR.
[ $$ = 1 ] || { echo "Only DocumentedCommands may run this." >&2; exit 2; }
export PATH=$PWD/src/FlyMQ.Cli/bin/Release/net11.0:$PATH KAFKA_HEAP='-Xmx384m -XX:TieredStopAtLevel=1'
kafka_node=$PWD/eng/kafka/broker.sh
cd "$TMPDIR" || exit
echo "127.0.0.1 localhost kafka $HOSTNAME" > hosts
mount --bind hosts /etc/hosts

blocks_run=0
# Runs the next block of the page, which has to contain $1.
next() {
  grep -qF -e "$1" "block-$((++blocks_run))" || return
  bash -euo pipefail "block-$blocks_run" > printed
  cat printed
}
eventually() {
  local end=$((SECONDS + 90))
  until "$@"; do
    [ $SECONDS -lt $end ] || return
    sleep 0.2
  done
}
same() { [ "$1" = "$("${@:2}")" ]; }
records() { kcat -C -b "$1" -t "$2" -eq -f '%p %o %T %K %k %h %S %s\n' | sort | base64; }
read_as() { kcat -b "$1" -G billing -X auto.offset.reset=earliest -q "${@:2}" orders | paste -sd ' '; }
write() { kcat -P -b "$1" -t orders -p 0 "${@:2}"; }

openssl req -x509 -nodes -days 2 -newkey rsa:2048 -subj /CN=kafka -addext subjectAltName=DNS:kafka -keyout kafka.key -out kafka.pem
cat kafka.key kafka.pem > kafka-store.pem
keytool -importcert -noprompt -file kafka.pem -keystore truststore.jks -storepass changeit
listeners=PLAINTEXT://kafka:19092,SASL_SSL://kafka:19093
"$kafka_node" kafka 19092 listeners=$listeners,CONTROLLER://127.0.0.1:19099 advertised.listeners=$listeners \
  controller.quorum.voters=1@127.0.0.1:19099 listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL \
  ssl.keystore.type=PEM ssl.keystore.location=kafka-store.pem sasl.enabled.mechanisms=SCRAM-SHA-512 \
  'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;' \
  authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS \
  num.partitions=2 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 > kafka.log 2>&1 &
flymq --data_dir data --authorization.enabled true --authorization.super_users 'User:admin;User:ANONYMOUS' > flymq.log 2>&1 &
flymq=$!
eventually kcat -L -b kafka:19092 &> /dev/null
eventually curl --silent --fail localhost:9095/ready
set -x

at_kafka=(--bootstrap-server kafka:19092)
kafka-configs.sh "${at_kafka[@]}" --alter --user mirror --add-config 'SCRAM-SHA-512=[password=a-secret]'
kafka-acls.sh "${at_kafka[@]}" --add --allow-principal User:mirror --operation Read --operation DescribeConfigs --topic '*'
kafka-acls.sh "${at_kafka[@]}" --add --allow-principal User:anna --operation Read --topic orders
# A transaction's marker takes an offset.
seq 1 5 | write kafka:19092 -X transactional.id=shop
printf 'key:\0\377\ngone:\n' | kcat -P -b kafka:19092 -t orders.binary -K : -Z -H source=shop
echo left | kcat -P -b kafka:19092 -t other
kafka-configs.sh "${at_kafka[@]}" --alter --topic orders --add-config retention.ms=123456789
same '1 2 3 4 5' read_as kafka:19092 -e

next 'cat > client.properties'
if bash block-2 > printed; then false; fi
grep 'read the access rules, which needs Describe on the cluster' printed
grep 'list of users may lack some.*lacks Describe on the cluster' printed
kafka-acls.sh "${at_kafka[@]}" --add --allow-principal User:mirror --operation Describe --group '*' --cluster
next --dry-run
grep 'Users to create.*anna, mirror' printed
same '[]' flymq-cli topics list -o json
next 'mirror create old'
seq 6 10 | write kafka:19092 -X transactional.id=shop
eventually same "$(records kafka:19092 orders)" records localhost:9092 orders
next 'mirror status old'
grep '^orders  *copying' printed
if echo early | write localhost:9092 -X message.timeout.ms=20000; then false; fi

next 'mirror promote old'
for topic in orders orders.binary; do same "$(records kafka:19092 $topic)" records localhost:9092 $topic; done
flymq-cli topics list -o json | jq -e 'map(.name) == ["orders", "orders.binary"]'
flymq-cli topics describe orders -o json | grep 123456789
flymq-cli acls list | grep 'User:anna.*orders\|orders.*User:anna'
echo 11 | write localhost:9092 -X transactional.id=shop
same '6 7 8 9 10 11' read_as localhost:9092 -e
next 'mirror delete old'
same '[]' flymq-cli mirror list -o json

next --reset-offsets
echo 12 | write kafka:19092
same 12 read_as kafka:19092 -e

flymq --data_dir second --listeners clients=localhost:29092 --metadata.listen localhost:29093 --admin.listen localhost:28080 \
  --health.listen localhost:29095 --observability.metrics.listen localhost:29464 --schemas.enabled false > second.log 2>&1 &
eventually curl --silent --fail localhost:29095/ready
export FLYMQ_DATA_DIR=$PWD/second
flymq-cli mirror create standby --from localhost:9092
eventually same "$(records localhost:9092 orders)" records localhost:29092 orders
has_offsets() { flymq-cli groups lag billing -o json | jq -e 'length > 0 and all(.lag.records == 0)'; }
eventually has_offsets
kill -KILL $flymq
next --force
echo 13 | write localhost:29092
same 13 read_as localhost:29092 -e
[ ! -e "block-$((blocks_run + 1))" ]
