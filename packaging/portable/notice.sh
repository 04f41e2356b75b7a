#!/bin/sh
# notice.sh [ROOT]: prints the licenses of the libraries that are linked into the programs, as Debian records them.
echo "moldau's programs may contain librdkafka, Jansson, Expat, SQLite, PCRE2, Zstandard, LZ4, Snappy, zlib, xxHash"
echo "and, under the GCC Runtime Library Exception, parts of libgcc and libstdc++."
for package in librdkafka libjansson libexpat1 libsqlite3 libpcre2 libzstd liblz4 libsnappy zlib1g libxxhash; do
    file=${1-}/usr/share/doc/$package-dev/copyright
    if [ -f "$file" ]; then
        printf '\n======== %s ========\n' "$package"
        cat "$file"
    fi
done
