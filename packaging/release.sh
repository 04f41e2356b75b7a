#!/bin/bash
# make release: runs the release tier, and then builds the packages. On the same commit, it continues with what has not passed yet.
# make release PART=K/N runs only that part of the tier. When all parts have passed, `make packages` remains.
set -euo pipefail
cd "$(dirname "$0")/.."
unset MAKEFLAGS MAKELEVEL
commit=$(git rev-parse HEAD)
part=${PART-}
unset PART
if ! [[ $part =~ ^([0-9]+/[0-9]+)?$ ]]; then
    echo "moldau: PART must be K/N, such as 1/4" >&2
    exit 1
fi
results=build/test-results/release${part:+-${part/\//-of-}}

check_tree() {
    if [ -n "$(git status --porcelain)" ] || [ "$(git rev-parse HEAD)" != "$commit" ]; then
        echo "moldau: a release is made of one commit, but the tree differs from ${commit:0:8}; see git status" >&2
        exit 1
    fi
}

check_tree
if ! grep -qsx "$commit" "$results/commit"; then
    rm -rf "$results"
    mkdir -p "$results"
    echo "$commit" >"$results/commit"
fi
./test --release --resume --failed --strict ${part:+--part "$part"}
check_tree
[ -n "$part" ] || packaging/packages.sh
