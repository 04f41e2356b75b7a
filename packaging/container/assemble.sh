#!/bin/bash
# assemble.sh ROOT SYSTEM: completes the image around ROOT/opt/kafka with files of the Debian system that fetch.sh has made.
# Even Debian's slim image is larger than the result.
set -euo pipefail
here=$(realpath "${0%/*}")
system=$(realpath "$2")
system=${system%/}
cd "$1"
# Bytes 18 and 19 of an ELF file name its processor.
if ! cmp -s -i 18 -n 2 opt/kafka/libexec/moldau "$system/bin/bash"; then
    echo "moldau: the release was built for another processor than the image's" >&2
    exit 1
fi

# libraries FILE...: prints the shared libraries that the files need, directly or not. ldd cannot read another processor's files.
libraries() {
    if [ -z "$system" ]; then
        ldd "$@" | grep -oP '/\S+(?= \(0x)'
        return
    fi
    local pending=("$@") name path
    local -A seen
    readelf --program-headers "$system/bin/bash" | sed -n "s|.*interpreter: \(.*\)]|$system\1|p"
    while [ ${#pending[@]} -gt 0 ]; do
        for name in $(readelf --dynamic "${pending[0]}" | sed -n 's/.*(NEEDED).*\[\(.*\)]/\1/p'); do
            [ -z "${seen[$name]-}" ] || continue
            path=$(ls "$system"/lib/*-linux-gnu/"$name") || return
            seen[$name]=1 pending+=("$path")
            echo "$path"
        done
        pending=("${pending[@]:1}")
    done
}

writable=(etc/kafka/{.,secrets} etc/confluent/docker var/lib/kafka/{.,data} bitnami/{.,kafka/data,kafka} home/appuser mnt/moldau opt/kafka/{config,logs})
mkdir -p usr/{bin,lib,lib64} etc/kafka/docker opt/bitnami/scripts/kafka mnt/shared/config tmp "${writable[@]}"
ln -s usr/{bin,lib,lib64} .

# The programs load these libraries only when a feature needs them, so ldd does not find them.
files=("$system"/usr/lib/*/lib{ssl.so.3,curl.so.4,gssapi_krb5.so.2,microhttpd.so.12,sasl2.so.2,yaml-0.so.2,gcc_s.so.1}
    "$system"/usr/lib/*/ossl-modules/legacy.so "$system"/bin/{bash,busybox} "$system"/usr/bin/getent)
needed=$(libraries "${files[@]}" opt/kafka/libexec/* | sort -u)
mapfile -t -O ${#files[@]} files <<<"$needed"
for file in "${files[@]}"; do install -D "$file" ".${file#"$system"}"; done
# iconv loads a module for each encoding other than UTF-8.
for modules in "$system"/usr/lib/*/gconv; do cp -R "$modules" "$(dirname ".${modules#"$system"}")"; done
install -t usr/bin "$here"/{nc,cub}
# As in Confluent's image, whose health checks use /dev/tcp.
ln -s bash usr/bin/sh
for name in $(busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
install -D -m 644 {,.}/etc/ssl/certs/ca-certificates.crt
install -d usr/lib/ssl var/lib/dpkg
ln -s /etc/ssl/certs/ca-certificates.crt usr/lib/ssl/cert.pem

# Licenses, and the list of packages that vulnerability scanners read.
query=(dpkg-query --admindir="$system/var/lib/dpkg")
mapfile -t packages < <(realpath "${files[@]}" | sed "s|^$system/usr|*|" | xargs "${query[@]}" --search | grep -v ^diversion | cut -d: -f1 | sort -u)
"${query[@]}" --status "${packages[@]}" >var/lib/dpkg/status
for package in "${packages[@]}"; do install -D -m 644 {"$system",.}"/usr/share/doc/$package/copyright"; done
install -D -m 644 {,.}/usr/share/doc/ca-certificates/copyright
cp -RL --parents /usr/share/common-licenses /etc/os-release /etc/debian_version .

printf '%s\n' root:x:0:0::/:/bin/bash appuser:x:1000:0::/home/appuser:/bin/bash >etc/passwd
echo root:x:0: >etc/group

install -t etc/confluent/docker "$here"/{run,configure,configureDefaults,ensure,launch,bash-config,bitnami,storage,setup,entrypoint}
# The samples' relative paths lie outside the volume, so they get Apache's paths, for which configure looks.
sed -i -E -e '/^# Relative to/d' -e 's/ The path is relative to.*//' -e 's,^(log.dirs=)data/,\1/tmp/,' \
    -e 's,^(offset.storage.file.filename=),\1/tmp/,' opt/kafka/config/*.properties
install -m 644 opt/kafka/config/server.properties etc/confluent/docker/sample
for name in run configure configureDefaults launch bash-config; do ln -s /etc/confluent/docker/$name etc/kafka/docker; done
for path in {.,opt/bitnami/scripts/kafka}/run.sh; do ln -s /etc/confluent/docker/run "$path"; done
for path in {__cacert_,,opt/bitnami/scripts/kafka/}entrypoint.sh; do ln -s /etc/confluent/docker/entrypoint "$path"; done
ln -s /etc/confluent/docker/configure opt/bitnami/scripts/kafka/setup.sh
ln -s /opt/kafka opt/bitnami/kafka
# Confluent's commands have no .sh.
for script in opt/kafka/bin/*; do ln -s "/$script" "usr/bin/$(basename "$script" .sh)"; done
chmod -R g+w "${writable[@]}"
chmod 1777 tmp
