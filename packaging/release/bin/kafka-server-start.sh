#!/bin/sh
# Starts a broker. With -daemon it runs in the background and logs to server.log in $LOG_DIR or logs/.
set -eu
base=$(readlink -f "$0")
base=${base%/*/*}
daemon=false
if [ "${1-}" = -daemon ]; then
    daemon=true
    shift
fi
if [ $# = 0 ]; then
    echo "USAGE: $0 [-daemon] server.properties [--override property=value]*" >&2
    exit 1
fi
# The samples of Apache Kafka and of earlier archives keep their data in /tmp.
name=
[ ! -f "$1" ] || name=$(sed -n 's|^log.dirs=data/\(kraft-[a-z]*-logs\)$|\1|p' <"$1")
if [ -n "$name" ] && [ -e "/tmp/$name/meta.properties" ]; then
    echo "moldau: /tmp/$name has a node's data, but $1 uses data/$name. To go on with that data, stop its node and" \
        "move it there, or set log.dirs to it" >&2
fi
set -- "$base/bin/moldau" server --kafka-log-lines "$@"
$daemon || exec "$@"
logs=${LOG_DIR:-$base/logs}
mkdir -p "$logs"
exec >>"$logs/server.log"
nohup "$@" 2>&1 </dev/null &
sleep 0.5 # most starts that fail do so at once
if ! kill -0 $! 2>/dev/null && ! wait $!; then
    echo "moldau did not start; see $logs/server.log" >&2
    exit 1
fi
