#!/usr/bin/env bash
# Makes the container image as an OCI archive, without an engine or a registry. Its settings are those of the Containerfile.
# In place of a base image it has the few libraries of this machine that the programs load.
source "$(dirname "$0")/prelude.sh"

if ! runs_here || ! dpkg-query -W libc6 ca-certificates > /dev/null 2>&1; then
  echo "No image is made, because that needs Debian or Ubuntu on $architecture, with ca-certificates. The Containerfile builds one." >&2
  exit 0
fi

user=10001 root=$work/root blobs=$work/oci/blobs/sha256
mkdir -p "$root"/{dev,proc,sys,etc/ssl/certs,usr/lib/ssl,var/lib/dpkg/status.d} "$blobs"
install -d -m 1777 "$root/tmp"
install -D -t "$root/usr/bin" "$dist/flymq" "$dist/flymq-cli"
install -D -m 644 -t "$root/etc/flymq" deploy/container/flymq.json
install -D -m 644 -t "$root/usr/share/doc/flymq" LICENSE
notices > "$root/usr/share/doc/flymq/THIRD-PARTY-NOTICES"
printf 'root:x:0:0::/:/sbin/nologin\nflymq:x:%s:%s::/nonexistent:/sbin/nologin\n' $user $user > "$root/etc/passwd"
printf 'root:x:0:\nflymq:x:%s:\n' $user > "$root/etc/group"
echo 'hosts: files dns' > "$root/etc/nsswitch.conf"
cp -L /etc/os-release "$root/etc/"

# Vulnerability scanners read status.d.
declare_package() {
  dpkg-query -s "$1" > "$root/var/lib/dpkg/status.d/${1%:*}"
  install -D -m 644 -t "$root/usr/share/doc/${1%:*}" "/usr/share/doc/${1%:*}/copyright"
}
# .NET loads OpenSSL at run time, so ldd does not name it.
openssl=/usr/lib/$machine-linux-gnu/libssl.so.3
libraries=$(ldd "$dist/flymq" "$dist/flymq-cli" "$openssl" | grep -oP '/\S+(?= \(0x)' | sort -u)
for library in "$openssl" $libraries; do
  install -D "$library" "$root$library"
  owners=$(dpkg-query -S "*/$machine-linux-gnu/${library##*/}")
  declare_package "$(grep -v '^diversion' <<< "$owners" | sed -n '1s/: .*//p')"
done
# The distribution's authorities, without those that were added to this machine.
awk 1 /usr/share/ca-certificates/mozilla/*.crt > "$root/etc/ssl/certs/ca-certificates.crt"
ln -s /etc/ssl/certs "$root/usr/lib/ssl/certs"
ln -s /etc/ssl/certs/ca-certificates.crt "$root/usr/lib/ssl/cert.pem"
declare_package ca-certificates
# Debian's copyright files only name the texts of common licences.
cp -rL /usr/share/common-licenses "$root/usr/share/"
{
  printf '\nThe image also has files of these packages of %s, which publishes their sources.\n' "$(sed -n 's/^PRETTY_NAME="\(.*\)"/\1/p' /etc/os-release)"
  for package in "$root"/var/lib/dpkg/status.d/*; do
    echo "  ${package##*/} $(sed -n '/^Version: /{s///p;q}' "$package"): /usr/share/doc/${package##*/}/copyright"
  done
} >> "$root/usr/share/doc/flymq/THIRD-PARTY-NOTICES"

chmod 755 "$root"
archive -cf "$work/layer" -C "$root" .
install -d -m 750 "$root/var/lib/flymq"
archive -rf "$work/layer" --owner=$user --group=$user -C "$root" ./var/lib/flymq
gzip -nk "$work/layer"

digest() { sha256sum < "$work/$1" | cut -d ' ' -f 1; }
# Stores the file $1 as a blob, and prints the fields of its descriptor with the media type $2.
blob() {
  ln "$work/$1" "$blobs/$(digest "$1")"
  echo "\"mediaType\": \"application/vnd.oci.image.$2\", \"digest\": \"sha256:$(digest "$1")\", \"size\": $(stat -c %s "$work/$1")"
}
second=1000000000
cat > "$work/config" << END
{
  "created": "$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)", "architecture": "$architecture", "os": "linux",
  "config": {
    "User": "$user:$user", "Entrypoint": ["/usr/bin/flymq"], "WorkingDir": "/",
    "Env": ["PATH=/usr/bin", "FLYMQ_DEFAULT_DATA_DIR=/var/lib/flymq"],
    "Volumes": { "/var/lib/flymq": {} }, "ExposedPorts": { "8080/tcp": {}, "8081/tcp": {}, "9092/tcp": {} },
    "Healthcheck": {
      "Test": ["CMD", "/usr/bin/flymq", "health"], "Interval": $((10 * second)), "Timeout": $((5 * second)), "StartPeriod": $((300 * second))
    },
    "Labels": { "org.opencontainers.image.title": "FlyMQ", "org.opencontainers.image.version": "$version" }
  },
  "rootfs": { "type": "layers", "diff_ids": ["sha256:$(digest layer)"] },
  "history": [{ "created_by": "eng/packages/image.sh" }]
}
END
cat > "$work/manifest" << END
{
  "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
  "config": { $(blob config config.v1+json) },
  "layers": [{ $(blob layer.gz layer.v1.tar+gzip) }]
}
END
# containerd finds an image only under its name in full, to which every engine expands "flymq".
cat > "$work/oci/index.json" << END
{
  "schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json",
  "manifests": [{
    $(blob manifest manifest.v1+json),
    "annotations": { "io.containerd.image.name": "docker.io/library/flymq:$version", "org.opencontainers.image.ref.name": "$version" }
  }]
}
END
echo '{ "imageLayoutVersion": "1.0.0" }' > "$work/oci/oci-layout"
# Docker's classic image store reads this file in place of the index.
cat > "$work/oci/manifest.json" << END
[{ "Config": "blobs/sha256/$(digest config)", "RepoTags": ["flymq:$version"], "Layers": ["blobs/sha256/$(digest layer.gz)"] }]
END
archive -cf "$dist/flymq-$version-$runtime.oci.tar" -C "$work/oci" oci-layout index.json manifest.json blobs
