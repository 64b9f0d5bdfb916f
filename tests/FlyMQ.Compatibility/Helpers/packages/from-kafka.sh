set -euo pipefail
source /opt/test/prelude.sh

export KAFKA_HOME=/opt/kafka PATH=/srv/dist:$PATH
kafka=kafka.example.org:19092
echo '127.0.0.1 kafka.example.org' >> /etc/hosts
KAFKA_HEAP=-Xmx512m $KAFKA_HOME/broker.sh /tmp/kafka 19092 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 > /tmp/kafka.log 2>&1 &
until kcat -L -b $kafka &> /dev/null; do kill -0 $!; sleep 1; done
flymq > /tmp/broker.log 2>&1 &
ready
$KAFKA_HOME/run-class.sh org.apache.kafka.tools.TopicCommand --bootstrap-server $kafka --create --topic orders --partitions 3 --config retention.ms=123456789

# A transaction's marker takes an offset, so the copy has other offsets.
seq 1 5 | kcat -P -b $kafka -t orders -p 1 -X transactional.id=shop
seq 6 10 | kcat -P -b $kafka -t orders -p 1 -X transactional.id=shop
printf 'key:\0\377\ngone:\n' | kcat -P -b $kafka -t binary -K : -Z -H source=shop
read_as() { kcat -b "$1" -G "$2" -X auto.offset.reset=earliest -q "${@:3}" orders | paste -sd ' '; }
$KAFKA_HOME/run-class.sh org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server $kafka \
  --reset-offsets --group billing --topic orders:1 --to-offset 8 --execute
prints "$(seq -s ' ' 10)" read_as $kafka shipping -e

manual 'CopyCluster.java'
records() { kcat -C -b "$1" -t "$2" -eq -f '%p %T %K %k %h %S %s\n' | base64; }
for topic in orders binary; do prints "$(records $kafka $topic)" records localhost:9092 $topic; done
flymq-cli topics describe orders --output json | grep 123456789
kcat -L -b localhost:9092 -t orders | grep '3 partitions'
echo 11 | kcat -P -b localhost:9092 -t orders -p 1
prints '8 9 10 11' read_as localhost:9092 billing -e
prints 11 read_as localhost:9092 shipping -e
fails_with 'already' manual 'CopyCluster.java'
