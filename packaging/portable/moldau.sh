#!/bin/sh
# Runs moldau, or explains why this system cannot. The build fills in the oldest glibc that works.
minor=0
found=$(getconf GNU_LIBC_VERSION 2>/dev/null)
status=$?
have=${found#glibc 2.}
if [ $status != 127 ] && ! [ "${have%%.*}" -ge $minor ] 2>/dev/null; then
    echo "moldau: this build requires glibc 2.$minor or later, but the system has ${found:-another C library}; use the container image instead" >&2
    exit 1
fi
self=$0
if [ -L "$self" ]; then self=$(readlink -f "$self"); fi
exec "${self%moldau}../libexec/moldau" "$@"
