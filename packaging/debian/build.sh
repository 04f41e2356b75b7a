#!/bin/bash
# build.sh VERSION WORK OUT: makes the Debian packages in OUT from what `make install` has put into WORK/moldau.
# The tools stay in the server's package, because a node of a cluster is formatted with one of them.
set -euo pipefail
umask 022
version=$1 work=$2 out=$(realpath "$3")
here=$(realpath "${0%/*}")
top=$here/../..
cd "$work"

# shared_libraries FILE...: the packages that the files are linked against.
shared_libraries() {
    dpkg-shlibdeps -O --warnings=0 "$@" | sed 's/^shlibs:Depends=//'
}

# package NAME: standard input has the control fields that differ between the packages.
package() {
    mkdir -p "$1/usr/share/doc/$1"
    { cat "$top/LICENSE"; sh "$here/../portable/notice.sh"; } >"$1/usr/share/doc/$1/copyright"
    (cd "$1" && find . -type f ! -path './DEBIAN/*' ! -path './etc/*' -printf '%P\0' | sort -z | xargs -0 md5sum >DEBIAN/md5sums)
    {
        echo "Package: $1"
        echo "Version: $version"
        echo "Architecture: $(dpkg --print-architecture)"
        echo "Maintainer: ${DEBFULLNAME:-Local build} <${DEBEMAIL:-root@localhost}>"
        echo "Installed-Size: $(du -sk "$1" | cut -f1)"
        echo "Priority: optional"
        cat
    } >"$1/DEBIAN/control"
    chmod -R u=rwX,go=rX "$1"
    dpkg-deb --root-owner-group -Zgzip -z6 --build "$1" "$out"
}

mkdir -p debian {moldau,libmoldau0,libmoldau-dev}/DEBIAN libmoldau0/usr/lib libmoldau-dev/usr
echo "Source: moldau" >debian/control # dpkg-shlibdeps insists on this file
mv moldau/usr/lib/*.so.* libmoldau0/usr/lib
mv moldau/usr/{lib,include} libmoldau-dev/usr
programs=(moldau/usr/bin/moldau moldau/usr/libexec/*)
libraries=(libmoldau0/usr/lib/*.so."$version")
strip --strip-debug "${programs[@]}" "${libraries[@]}" # the names of functions resolve the stack of a crash
strip --strip-debug libmoldau-dev/usr/lib/*.a

install -D -m 644 -t moldau/etc/moldau "$here"/{server.properties,console.toml,registry.env}
install -D -m 644 -t moldau/usr/share/doc/moldau "$top"/docs/*.* "$top"/CHANGELOG.md
sed -i -e 's|](docs/|](|g' -e 's|](\.\./CHANGELOG|](CHANGELOG|g' moldau/usr/share/doc/moldau/*.md
install -D -m 644 -t moldau/usr/share/doc/moldau/examples "$top"/examples/systemd/*.properties
install -D -m 644 -t moldau/usr/share/moldau/grafana "$top"/examples/grafana/*
mkdir -p moldau/lib/systemd/system
for unit in "$top"/examples/systemd/*.service; do
    sed -n '/^\[Unit]/,$p' "$unit" >"moldau/lib/systemd/system/${unit##*/}"
done
find moldau/usr/share -path '*/share/man/*' -type f ! -name '*.gz' -exec gzip -9n {} +
find moldau/usr/share -path '*/share/man/*' -type l ! -name '*.gz' -exec sh -c 'ln -s "$(readlink "$1").gz" "$1.gz" && rm "$1"' - {} \;
install -m 755 -t moldau/DEBIAN "$here"/{postinst,prerm,postrm}
install -m 644 -t moldau/DEBIAN "$here/templates"
find moldau/etc -type f -printf '/etc/%P\n' >moldau/DEBIAN/conffiles
depends=$(shared_libraries "${programs[@]}")
package moldau <<END
Section: net
Depends: $depends, adduser, debconf | debconf-2.0, init-system-helpers
Recommends: ca-certificates, libcurl4, libgssapi-krb5-2, libmicrohttpd12, libyaml-0-2, tzdata
Suggests: libsasl2-modules-gssapi-mit
Description: Kafka broker and command-line tools
 moldau works with any Kafka client, reads and writes Apache Kafka's files,
 and needs no JVM. This package runs a broker on localhost:9092, and has
 optional services for the web console and the schema registry.
END

echo "activate-noawait ldconfig" >libmoldau0/DEBIAN/triggers
for library in "${libraries[@]##*/}"; do echo "${library%%.so*} 0 libmoldau0 (>= $version)"; done >libmoldau0/DEBIAN/shlibs
depends=$(shared_libraries "${libraries[@]}")
package libmoldau0 <<END
Section: libs
Depends: $depends
Description: moldau's C libraries for Kafka
 This package contains the shared libraries.
END

package libmoldau-dev <<END
Section: libdevel
Depends: libmoldau0 (= $version), librdkafka-dev, libsqlite3-dev
Recommends: libexpat1-dev, libjansson-dev, liblz4-dev, libpcre2-dev, libsnappy-dev, libzstd-dev, zlib1g-dev
Description: moldau's C libraries for Kafka (development files)
 This package contains the headers and the static libraries.
END
