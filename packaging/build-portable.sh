#!/bin/bash
# Builds the portable programs for pip and npm. Unlike ./run, it installs nothing on the system.
cd "$(dirname "$0")/.." || exit
# A warning from a newer compiler must not stop an installation.
make -s -j"$(nproc)" WARN= portable >&2 && exit
# shellcheck source=/dev/null
. tools/setup.sh
echo "moldau: the build failed; it requires these packages (Debian's names): $(moldau_packages build)" >&2
exit 1
