#!/bin/sh
# Runs the built-in file connectors. With -daemon they run in the background and log to connect.log in $LOG_DIR or logs/.
set -eu
base=$(readlink -f "$0")
base=${base%/*/*}
[ "${1-}" = -daemon ] || exec "$base/bin/moldau" connect-standalone "$@"
shift
logs=${LOG_DIR:-$base/logs}
mkdir -p "$logs"
exec >>"$logs/connect.log"
nohup "$base/bin/moldau" connect-standalone "$@" 2>&1 </dev/null &
