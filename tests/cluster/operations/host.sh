#!/bin/bash
# Stands in for ssh, scp, systemctl, runuser, apt and sleep in operations.test, by the name that it is called with.
# The machine kafkaN is the directory $HOSTS/kafkaN. Its package is a file that names the program to run.
set -eu
HOSTS=${HOSTS:?}

# The first thread can be gone while others still hold the files.
running() { [ -f "$1/pid" ] && grep -qs '^State:.[^Z]' "/proc/$(cat "$1/pid")"/task/*/status; }
reloads() { grep -c 'SSL: reloaded' "$1/log" || true; }

start() {
    local program=moldau
    [ ! -f "$HOST/program" ] || program=$(cat "$HOST/program")
    "$program" server "$HOST/etc/moldau/kafka.properties" < /dev/null >> "$HOST/log" 2>&1 &
    echo $! > "$HOST/pid"
}

stop() {
    kill "-$1" "$(cat "$HOST/pid")"
    while running "$HOST"; do /bin/sleep 0.05; done
    rm "$HOST/pid"
}

case $(basename "$0") in
ssh)
    export HOST=$HOSTS/$1
    shift
    exec bash -ec "$(echo "$*" | sed -E "s#/(etc|var/lib)/moldau#$HOST&#g")" ;;
scp)
    to=$(echo "$2" | sed -E "s#^(kafka.):#$HOSTS/\1#")
    [[ $2 != *.pem ]] || reloads "$HOSTS/${2%%:*}" > "$HOSTS/${2%%:*}/reloads"
    cp "$(echo "$1" | sed -E "s#^(kafka.):#$HOSTS/\1#")" "$to" ;;
runuser)
    shift 3
    exec "$@" ;;
apt)
    cp "$3" "$HOST/program" ;;
systemctl)
    case $1 in
    enable | start) start ;;
    disable | stop) stop TERM ;;
    kill) stop KILL ;;
    restart) stop TERM && start ;;
    esac ;;
sleep)
    for host in "$HOSTS"/kafka[123]; do
        while running "$host" && [ "$(reloads "$host")" -le "$(cat "$host/reloads")" ]; do /bin/sleep 0.1; done
    done ;;
esac
