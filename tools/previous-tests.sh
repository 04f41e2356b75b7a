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

# Today's Java writes remarks about its archive of classes to standard output, which the tests read.
sed -i 's/-XX:SharedArchiveFile=/-Xlog:cds=off -Xlog:aot=off &/' tests/peer/kafka-peer

# The others name programs by their paths in build/, and some run make. Both lead to this tree, so that no old program is built.
cat >Makefile <<END
\$(MAKECMDGOALS): forward ;
.PHONY: forward
forward: ; \$(MAKE) -C '$new' \$(MAKECMDGOALS)
END
mkdir -p build
ln -sft build "$new"/build/{asan,dist,lib,moldau,moldau-experiment,moldau-tools,npm,portable,tests,tsan,verify}
exec ./test "$@"
