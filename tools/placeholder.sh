#!/bin/sh
# Stands in for a program that ./run has not built yet: waits until the program has replaced this file, and runs it.
program=$(readlink -f "$0")
missing() { [ "$(head -c 2 "$program")" = '#!' ]; }
building() { ! flock -sn "${program%/*}/run.lock" true; }

if building; then echo "moldau: waiting until ./run has built ${program##*/}" >&2; fi
while missing && building; do sleep 0.2; done
if missing; then
    echo "moldau: ${program##*/} is not built, because its build failed or was stopped; run make in ${program%/*/*}" >&2
    exit 1
fi
exec "$program" "$@"
