set -euo pipefail
source /opt/test/prelude.sh

dist/flymq > /tmp/broker.log 2>&1 &
ready
export KAFKA_HOME=/opt/kafka
# The examples are run where the checkout's build settings reach them.
cd examples/clients
manual 'node hello.mjs' > /tmp/clients.log
for language in csharp java python javascript; do
  grep -x "world: hello from $language" /tmp/clients.log
  prints "world hello from $language" kcat -C -b localhost:9092 -t "hello-$language" -eq -f '%k %s'
done
