#!/bin/sh
# Apache Kafka's tools, answered by moldau: the command is this file's name, or that of a link to it.
here=$(readlink -f "$0")
here=${here%/*}
moldau=$here/moldau
[ -x "$moldau" ] || moldau=$here/../build/moldau
name=${0##*/}
name=${name#kafka-}
export MOLDAU_WAIT_FOR_BROKER="${MOLDAU_WAIT_FOR_BROKER-true}"
exec "$moldau" "${name%.sh}" "$@"
