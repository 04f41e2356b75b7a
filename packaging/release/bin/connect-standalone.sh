#!/bin/sh
# Runs the built-in file connectors. With -daemon they run in the background and log to connect.log in $LOG_DIR or logs/.
set -eu
base=$(readlink -f "$0")
base=${base%/*/*}
for file; do
    [ -f "$file" ] || continue
    [ "$(grep '^offset.storage.file.filename' <"$file" | tail -n 1)" = offset.storage.file.filename=connect.offsets ] || continue
    dir=${MOLDAU_CONNECT_OFFSETS_DIR:-$base}
    export MOLDAU_CONNECT_OFFSETS_DIR="$dir"
    # The samples of Apache Kafka and of earlier archives keep their positions in /tmp.
    for earlier in /tmp/connect.offsets "$PWD/connect.offsets"; do
        if [ -O "$earlier" ] && [ ! -e "$dir/connect.offsets" ]; then
            echo "moldau: the positions in $earlier would not be used. Move that file to $dir, or remove it so that sources begin anew" >&2
            exit 1
        fi
    done
done
[ "${1-}" = -daemon ] || exec "$base/bin/moldau" connect-standalone "$@"
shift
logs=${LOG_DIR:-$base/logs}
mkdir -p "$logs"
exec >>"$logs/connect.log"
nohup "$base/bin/moldau" connect-standalone "$@" 2>&1 </dev/null &
