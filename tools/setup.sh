# Sourced by ./run, ./test and ./bench: installs what is missing and builds.
# People source it into their own shell too, so nothing here calls exit.
# moldau_setup GROUP...: build (compiler, libraries), test (what all tests need; each declares its other groups), reference (for Apache Kafka),
# arm64 or amd64 (the cross compiler for that processor), emulator (qemu), machines (qemu for whole systems),
# kubernetes (what a test cluster needs beside conda-forge's programs). The languages of a group are only checked.
moldau_packages() {
    case $1 in
    build) echo gcc g++ make python3 libc6-dev libzstd-dev liblz4-dev libsnappy-dev zlib1g-dev libssl-dev librdkafka-dev libjansson-dev libexpat1-dev libmicrohttpd-dev libsqlite3-dev libyaml-dev libcurl4-openssl-dev libpcre2-dev libxxhash-dev libkrb5-dev ;;
    test) echo ccache git curl pkg-config openssl libfaketime libisal2 kcat jq wamerican procps iproute2 ;;
    checks) echo clang-tidy-22 shellcheck ;;
    clang) echo clang-22 libclang-rt-22-dev ;;
    node) echo libsasl2-dev ;;
    browser) echo chromium ;;
    kerberos) echo krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit ;;
    containers) echo debootstrap dpkg-dev podman runc containernetworking-plugins golang-github-containernetworking-plugin-dnsname dnsmasq-base docker-compose iptables ;;
    packages) echo dpkg-dev git ;;
    filesystems) echo e2fsprogs xfsprogs ;;
    networks) echo nftables ;;
    shells) echo zsh fish groff-base ;;
    system) echo systemd strace ;;
    arm64) echo g++-aarch64-linux-gnu ;;
    amd64) echo g++-x86-64-linux-gnu ;;
    emulator) echo qemu-user-static ;;
    machines) echo qemu-system-x86 kmod ;;
    kubernetes) echo etcd-server ;;
    reference) echo time ;;
    old-python) echo python3-venv ;;
    old-java) echo openjdk-17-jdk-headless ;;
    esac
}
moldau_have() {
    case $1 in
    python3) command -v python3 ;;
    *) dpkg-query -W -f='${Status}' "$1" 2>/dev/null | grep -q ' ok installed' ;;
    esac >/dev/null 2>&1
}
# moldau_require NAME VERSION COMMAND...: the command has to print at least that version.
moldau_require() {
    local found
    found=$("${@:3}" 2>/dev/null | sed -nE '1s/^[^0-9]*([0-9.]+).*/\1/p') || true
    printf '%s\n' "$2" "${found:-0}" | sort -CV && return
    echo "moldau: this needs $1 $2 or later on the path, but found ${found:-none}" >&2
    return 1
}
# Debian has no packages of these versions.
moldau_languages() {
    case $1 in
    test) moldau_require Python "$(cat "$(dirname "${BASH_SOURCE[0]}")/../.python-version")" python3 --version ;;
    go) moldau_require Go 1.27 go version ;;
    node) moldau_require Node.js 26 node --version ;;
    reference) moldau_require Java 25 javac --version && moldau_require Maven 3.10 mvn -B --version ;;
    esac
}
moldau_setup() {
    local missing=() group p
    for group in "$@"; do moldau_languages "$group" || return; done
    if ! command -v dpkg-query >/dev/null; then
        if command -v gcc >/dev/null && command -v make >/dev/null && command -v python3 >/dev/null; then return; fi
        echo "moldau: this is not Debian; install these (Debian's names) by hand: $(for group in "$@"; do moldau_packages "$group"; done | tr '\n' ' ')" >&2
        return 1
    fi
    for group in "$@"; do
        for p in $(moldau_packages "$group"); do moldau_have "$p" || missing+=("$p"); done
    done
    [ ${#missing[@]} -eq 0 ] && return
    echo "installing: ${missing[*]}" >&2
    local sudo=
    [ "$(id -u)" = 0 ] || sudo=sudo
    $sudo apt-get update -qq >&2
    $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >&2 || {
        echo "moldau: apt could not install ${missing[*]}" >&2
        return 1
    }
}
