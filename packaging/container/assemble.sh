#!/bin/bash
# assemble.sh ROOT: completes the image around ROOT/opt/kafka with files of the Debian system on which it runs.
# Even Debian's slim image is larger than the result.
set -euo pipefail
here=$(realpath "${0%/*}")
cd "$1"
writable=(etc/kafka/{.,secrets} etc/confluent/docker var/lib/kafka/{.,data} bitnami/{.,kafka/data,kafka} home/appuser opt/kafka/{config,logs})
mkdir -p usr/{bin,lib,lib64} etc/kafka/docker opt/bitnami/scripts/kafka mnt/shared/config tmp "${writable[@]}"
ln -s usr/{bin,lib,lib64} .

# The programs load these libraries only when a feature needs them, so ldd does not find them.
files=(/usr/lib/*/lib{ssl.so.3,curl.so.4,gssapi_krb5.so.2,jansson.so.4,microhttpd.so.12,pcre2-8.so.0,sasl2.so.2,yaml-0.so.2,gcc_s.so.1}
    /usr/lib/*/ossl-modules/legacy.so /bin/bash /bin/busybox)
mapfile -t -O ${#files[@]} files < <(ldd "${files[@]}" opt/kafka/libexec/* | grep -oP '/\S+(?= \(0x)' | sort -u)
for file in "${files[@]}"; do install -D "$file" ".$file"; done
for name in $(busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
install -D -m 644 {,.}/etc/ssl/certs/ca-certificates.crt
install -d usr/lib/ssl var/lib/dpkg
ln -s /etc/ssl/certs/ca-certificates.crt usr/lib/ssl/cert.pem

# Licenses, and the list of packages that vulnerability scanners read.
mapfile -t packages < <(realpath "${files[@]}" | sed 's|^/usr|*|' | xargs dpkg-query --search | grep -v ^diversion | cut -d: -f1 | sort -u)
dpkg-query --status "${packages[@]}" >var/lib/dpkg/status
for package in "${packages[@]}" ca-certificates; do install -D -m 644 {,.}"/usr/share/doc/$package/copyright"; done
cp -RL --parents /usr/share/common-licenses /etc/os-release /etc/debian_version .

printf '%s\n' root:x:0:0::/:/bin/bash appuser:x:1000:0::/home/appuser:/bin/bash >etc/passwd
echo root:x:0: >etc/group

install -t etc/confluent/docker "$here"/{run,configure,launch,bash-config}
for name in run configure launch bash-config; do ln -s /etc/confluent/docker/$name etc/kafka/docker; done
ln -s /etc/confluent/docker/run opt/bitnami/scripts/kafka/run.sh
ln -s /opt/kafka opt/bitnami/kafka
# Confluent's commands have no .sh.
for script in opt/kafka/bin/*; do ln -s "/$script" "usr/bin/$(basename "$script" .sh)"; done
chmod -R g+w "${writable[@]}"
chmod 1777 tmp
