# shellcheck shell=bash
set -euo pipefail
# shellcheck source=/dev/null
source /opt/test/prelude.sh

install dist/flymq dist/flymq-cli /usr/local/bin
for word in first second; do
  flymq > /tmp/broker.log 2>&1 &
  ready
  put $word
  stop /var/lib/flymq
done

flymq > /tmp/broker.log 2>&1 &
ready
prints 'first second' get
prints $'first\nsecond' flymq-cli consume greetings
