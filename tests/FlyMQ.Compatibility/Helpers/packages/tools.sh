set -euo pipefail
source /opt/test/prelude.sh

manual 'dotnet tool install'
PATH=$HOME/.dotnet/tools:$PATH
flymq > /tmp/broker.log 2>&1 &
ready
flymq-cli topics create greetings
echo hello | flymq-cli produce greetings
prints hello flymq-cli consume greetings
prints hello get
stop /var/lib/flymq

dotnet tool install --tool-path /tmp/tools --add-source dist flymq-cli
prints "$(flymq-cli --version)" /tmp/tools/flymq-cli --version
