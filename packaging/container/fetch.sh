#!/bin/bash
# fetch.sh SYSTEM [ARCH]: makes SYSTEM a Debian system for that processor, with the packages from which assemble.sh takes files.
# For this machine's processor, that is a link to the running system.
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive
packages=(busybox libcurl4 libgssapi-krb5-2 libmicrohttpd12 libyaml-0-2)
apt-get -qq update
if [[ ${2-} = "" || $2 = "$(dpkg --print-architecture)" ]]; then
    apt-get -qq install --no-install-recommends ca-certificates "${packages[@]}"
    ln -s / "$1"
else
    apt-get -qq install --no-install-recommends ca-certificates busybox binutils
    bash "${0%/*}/sysroot.sh" "$2" "$1" bash libc-bin "${packages[@]}"
fi
