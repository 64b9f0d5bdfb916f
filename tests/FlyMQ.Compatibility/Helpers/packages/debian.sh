set -euo pipefail
source /opt/test/prelude.sh

manual 'sudo flymq-cli health'
put one
prints one get
prints flymq stat -c %U "/proc/$(< /var/lib/flymq/.lock)"
! command -v systemd-analyze || prints '' bash -c 'systemd-analyze verify flymq.service 2>&1 | { grep flymq || true; }'
sed 's|^  // "|  "|' /etc/flymq/flymq.json > /tmp/uncommented.json
flymq config check --config /tmp/uncommented.json

source /usr/share/bash-completion/completions/flymq-cli
COMP_LINE='flymq-cli consume gre' COMP_POINT=21 _flymq_cli flymq-cli gre
[ "${COMPREPLY[*]}" = greetings ]
source /usr/share/bash-completion/completions/flymq
COMP_WORDS=(flymq config ch) COMP_CWORD=2
_flymq flymq ch
[ "${COMPREPLY[*]}" = check ]
_flymq flymq --data
[ "${COMPREPLY[*]}" = --data_dir ]

manual 'flymq backup /backup/monday'
prints 600 stat -c %a /backup/monday/admin-password
fails_with 'exists' flymq backup /backup/monday
fails_with 'inside the data folder' flymq backup /var/lib/flymq/copy
fails_with 'no data folder that this user can read' sudo -u nobody flymq backup /tmp/copy
fails_with 'is no folder' flymq backup --dry-run
mkdir /tmp/small && mount -t tmpfs -o size=8k none /tmp/small
fails_with 'No backup was made' flymq backup /tmp/small/copy
prints '' ls -A /tmp/small
flymq-cli topics create wide --partitions 300
seq 3000 | kcat -P -b localhost:9092 -t wide -X sticky.partitioning.linger.ms=0
systemctl stop flymq && systemctl start flymq
(ulimit -Sn 128 && flymq backup /tmp/wide)
put two
manual '/backup/tuesday'
put three
manual 'flymq.replaced'
prints one get
flymq-cli audit verify
# A second restore or copy stops before it mixes two folders.
fails_with 'not empty' manual 'flymq.replaced'
[[ $(manual '/backup/tuesday' 2>&1) == *'File exists'* ]]
prints one get
rm -r /backup/monday /var/lib/flymq.replaced && mv /backup/tuesday /backup/monday
manual 'flymq.replaced'
prints 'one two' get

echo '// edited' >> /etc/flymq/flymq.json
manual 'before-upgrade'
prints 'one two' get
before=$(< /var/lib/flymq/.lock)
dpkg --install dist/flymq_*.deb
[ "$(< /var/lib/flymq/.lock)" != "$before" ]
prints 'one two' get

# The new machine gives the user another id.
manual 'tar -c -C /'
dpkg --purge flymq
rm -r /var/lib/flymq
usermod --uid 4711 flymq
dpkg --install dist/flymq_*.deb
manual 'tar -x -C /'
prints 'one two' get
grep -x '// edited' /etc/flymq/flymq.json

dpkg --purge flymq
flock -n /var/lib/flymq/.lock test ! -e /usr/bin/flymq
manual 'sudo flymq-cli health'
prints 'one two' get
