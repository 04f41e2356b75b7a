#!/bin/sh
# Runs the built-in file connectors. With -daemon they run in the background and log to connect.log in $LOG_DIR or logs/.
set -eu
base=$(readlink -f "$0")
base=${base%/*/*}
# The samples of Apache Kafka and of earlier archives keep their positions in /tmp.
for file; do
    if [ -f "$file" ] && [ -e /tmp/connect.offsets ] && [ ! -e connect.offsets ] && grep -qx offset.storage.file.filename=connect.offsets <"$file"; then
        echo "moldau: the positions in /tmp/connect.offsets are not used, so sources begin anew. To keep them, move that file here" >&2
    fi
done
[ "${1-}" = -daemon ] || exec "$base/bin/moldau" connect-standalone "$@"
shift
logs=${LOG_DIR:-$base/logs}
mkdir -p "$logs"
exec >>"$logs/connect.log"
nohup "$base/bin/moldau" connect-standalone "$@" 2>&1 </dev/null &
