# Sourced by ./run, ./test and ./bench: installs what is missing and builds.
# People source it into their own shell too, so nothing here calls exit.
# moldau_setup GROUP...: build (compiler, libraries), test (what all tests need; each declares its other groups), reference (Java, Maven),
# arm64 or amd64 (the cross compiler for that processor), emulator (qemu), machines (qemu for whole systems),
# kubernetes (what a test cluster needs beside conda-forge's programs).
moldau_packages() {
    case $1 in
    build) echo gcc g++ make python3 libc6-dev libzstd-dev liblz4-dev libsnappy-dev zlib1g-dev libssl-dev librdkafka-dev libjansson-dev libexpat1-dev libmicrohttpd-dev libsqlite3-dev libyaml-dev libcurl4-openssl-dev libpcre2-dev libxxhash-dev libkrb5-dev ;;
    test) echo ccache git curl pkg-config openssl libfaketime libisal2 kcat jq wamerican procps iproute2 python3-venv ;;
    checks) echo clang-tidy shellcheck ;;
    clang) echo clang libclang-rt-14-dev ;;
    go) echo golang-go ;;
    node) echo nodejs npm libsasl2-dev ;;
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
    reference) echo openjdk-17-jdk-headless maven time ;;
    esac
}
moldau_have() {
    case $1 in
    golang-go) command -v go ;;
    nodejs) command -v node ;;
    npm) command -v npm ;;
    openjdk-17-jdk-headless) command -v javac ;;
    maven) command -v mvn ;;
    python3) command -v python3 ;;
    python3-venv) python3 -c 'import venv, ensurepip' ;;
    *) dpkg-query -W -f='${Status}' "$1" 2>/dev/null | grep -q ' ok installed' ;;
    esac >/dev/null 2>&1
}
moldau_setup() {
    local missing=() group p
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
