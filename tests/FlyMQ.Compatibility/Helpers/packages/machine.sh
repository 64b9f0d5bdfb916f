# Runs the script $1 of this folder on a private copy of this machine, which has no checkout and no way out to a network.
# What it writes stays in memory. The current folder has the manual's blocks of commands in blocks/.
set -euo pipefail
[ $$ = 1 ] || exec unshare --mount --net --uts --pid --fork --kill-child bash "$0" "$@"

mkdir root layers
mount -t tmpfs -o mode=755 none root
mount -t tmpfs none layers
# Shows the folder $1 as $2, and keeps changes away from it.
overlay() {
  mkdir -p "root$2" "layers$2"/{upper,work}
  mount -t overlay -o "lowerdir=$1,upperdir=layers$2/upper,workdir=layers$2/work" none "root$2"
}
for folder in /usr /etc /var /bin /sbin /lib /lib64; do
  if [ -L $folder ]; then cp -P $folder root; elif [ -d $folder ]; then overlay $folder $folder; fi
done
overlay "$(dirname "$(readlink -f "$(command -v dotnet)")")" /opt/dotnet
overlay "${NUGET_PACKAGES:-$HOME/.nuget/packages}" /opt/feed
overlay "$PACKAGES_DIR" /srv/dist
[ -z "$KAFKA_PEER" ] || overlay "$KAFKA_PEER" /opt/kafka
[ ! -d "$KAFKAJS" ] || overlay "$KAFKAJS" /srv/node_modules
mkdir -p root/{dev,proc,root,home,run/systemd/system}
install -d -m 1777 root/tmp root/dev/shm
mount -t proc none root/proc
for device in null zero random urandom; do touch root/dev/$device && mount --bind /dev/$device root/dev/$device; done
ln -s /proc/self/fd root/dev/fd
cp -r "$(dirname "$0")" root/opt/test
cp -r "$CHECKOUT/eng/kafka" root/opt/test/
cp -r blocks root/opt/
cp -r "$CHECKOUT"/{deploy,examples,Containerfile,Directory.*} root/srv/
[ "$1" != clone ] || git clone --quiet --depth 1 "file://$CHECKOUT" root/srv/clone

ip link set lo up
# librdkafka resolves no name while loopback has the only address.
ip link add name lan type bridge
ip address add 10.89.0.254/24 dev lan
ip link set lan up
hostname localhost
exec chroot root env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/dotnet HOME=/root LANG=C.UTF-8 \
  bash "/opt/test/$1.sh"
