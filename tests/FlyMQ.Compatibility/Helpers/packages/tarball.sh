set -euo pipefail
source /opt/test/prelude.sh

manual 'sha256sum'
prints "$(ls dist | grep -vx SHA256SUMS | sort)" sort <(cut -c 67- dist/SHA256SUMS)
manual 'strip-components'

useradd --create-home developer
sudo -u developer flymq > /tmp/broker.log 2>&1 &
ready
put own
prints own sudo -u developer flymq-cli consume greetings
stop /home/developer/.local/share/flymq
[ ! -e /var/lib/flymq ]

data_dir() { "$@" flymq config print | grep '^data_dir' | grep -oE '/[^ ]+' | sed -n 1p; }
prints /var/lib/flymq data_dir env
prints /tmp/xdg/flymq data_dir sudo -u developer env XDG_DATA_HOME=/tmp/xdg
prints /tmp/named data_dir sudo -u developer env FLYMQ_DEFAULT_DATA_DIR=/tmp/named

manual 'useradd'
put service
prints service get
prints /var/lib/flymq data_dir sudo -u flymq
prints /home/developer/.local/share/flymq data_dir sudo -u developer
sudo -u developer env XDG_DATA_HOME=/tmp/new flymq config check > /tmp/check.log 2>&1
grep -F 'begins empty in /tmp/new/flymq' /tmp/check.log
