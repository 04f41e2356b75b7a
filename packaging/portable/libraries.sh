#!/bin/sh
# libraries.sh ROOT FILE...: lists the static libraries and headers that are compiled into the programs, with the versions of the Debian
# packages that they come from. ROOT is that of a cross build, or empty. CC is the compiler, which need not be Debian's.
root=$1
shift

# Asks about the files under ROOT, and then about the compiler's own.
query() {
    dpkg-query --admindir="$root/var/lib/dpkg" "$@" 2>/dev/null || dpkg-query "$@" 2>/dev/null
}

printf 'library\tversion\tlicense\n'
for file; do
    case ${file##*/} in
    librdkafka.a) name=librdkafka license=BSD-2-Clause ;;
    libjansson.a) name=Jansson license=MIT ;;
    libexpat.a) name=Expat license=MIT ;;
    libsqlite3.a) name=SQLite license=blessing ;;
    libpcre2-8.a) name=PCRE2 license=BSD-3-Clause ;;
    libzstd.a) name=Zstandard license='BSD-3-Clause OR GPL-2.0-only' ;;
    liblz4.a) name=LZ4 license=BSD-2-Clause ;;
    libsnappy.a) name=Snappy license=BSD-3-Clause ;;
    libz.a) name=zlib license=Zlib ;;
    xxhash.h) name=xxHash license=BSD-2-Clause ;;
    libgcc.a | libstdc++.a) name=$(basename "$file" .a) license='GPL-3.0-or-later WITH GCC-exception-3.1' ;;
    *)
        echo "$0 does not know the license of $file" >&2
        exit 1
        ;;
    esac
    file=$(realpath -m "$file")
    # shellcheck disable=SC2016
    owner=$(query --search "${file#"$root"}") && version=$(query --show --showformat='${Version}' "${owner%%: *}") || version=unknown
    case $version:$name in
    unknown:libgcc | unknown:libstdc++) version=$($CC -dumpfullversion) || version=unknown ;;
    esac
    printf '%s\t%s\t%s\n' "$name" "$version" "$license"
done
