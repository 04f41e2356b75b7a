#!/bin/sh
# Prints the commit of the tree in the current directory. `git archive` fills in this variable.
# shellcheck disable=SC2016
exported='$Format:%H$'
if [ -e .git ] && commit=$(git rev-parse --verify --quiet HEAD 2>/dev/null); then
    changes=$(git --no-optional-locks status --porcelain -- Makefile VERSION include proto sim src)
    printf '%.8s%s\n' "$commit" "${changes:+-modified}"
elif [ ${#exported} = 40 ]; then
    printf '%.8s\n' "$exported"
else
    echo unknown
fi
