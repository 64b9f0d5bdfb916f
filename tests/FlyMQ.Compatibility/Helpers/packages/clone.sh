set -euo pipefail
source /opt/test/prelude.sh

cd clone
./run.sh > /tmp/broker.log 2>&1 &
until curl --silent --fail localhost:9095/ready; do kill -0 $!; sleep 2; done
manual './flymq-cli topics create' > /tmp/shown
grep -x hello /tmp/shown
prints hello get
prints '' git status --porcelain
