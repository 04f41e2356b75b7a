#!/bin/bash
# Runs the last release's end-to-end tests against this tree's programs. The arguments are those of that release's ./test.
set -euo pipefail
cd "$(dirname "$0")/.."
new=$PWD
old=$new/build/previous-tests
commit=$(PYTHONPATH=tests/lib python3 -B -c 'import previous; print(previous.COMMITS[previous.LAST])')
[ -d "$old" ] || git clone -q --shared --no-checkout . "$old"
cd "$old"
git checkout -q --force "$commit"

# These tests are about that release's own sources and packages.
find src -name '*_test.c' -delete
rm tests/project/{build,fixture,fuzz,layers,lint,runner,simulate,simulate-asan}.test tests/packaging/{deb,image,quickstart,release,wheel}.test

# That release's way of running Apache Kafka's tools needs a security manager, which today's Java lacks.
rm -r tests/peer
cp -r "$new/tests/peer" tests
cp "$new/tests/lib/kafka.py" tests/lib

# The others name programs by their paths in build/, and some run make. Both lead to this tree, so that no old program is built.
cat >Makefile <<END
\$(MAKECMDGOALS): forward ;
.PHONY: forward
forward: ; \$(MAKE) -C '$new' \$(MAKECMDGOALS)
END
mkdir -p build
ln -sft build "$new"/build/{asan,dist,lib,moldau,moldau-experiment,moldau-tools,npm,portable,tests,tsan,verify}
exec ./test "$@"
