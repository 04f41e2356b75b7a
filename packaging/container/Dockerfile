# A Kafka image that can stand in for apache/kafka, confluentinc/cp-kafka and bitnami/kafka. From the root of the repository:
#   docker build -f packaging/container/Dockerfile -t moldau .
# With --build-arg ARCH=arm64 or amd64 it cross-compiles, and unlike with --platform, no step needs an emulator.
# The build cannot see the repository, so `moldau version` knows its commit only with --build-arg COMMIT=$(tools/commit.sh).
# After `make dist` on Debian 12, --build-context release=build/release skips the compilation.
ARG BASE=debian:12
ARG ARCH=

FROM ${BASE} AS build
ARG ARCH
WORKDIR /src
COPY tools/setup.sh tools/
RUN bash -c '. tools/setup.sh && moldau_setup build $(echo $ARCH | grep -vx "$(dpkg --print-architecture)")'
COPY . .
ARG COMMIT
RUN make -s -j"$(nproc)" ARCH="$ARCH" ${COMMIT:+COMMIT=$COMMIT} B=build dist

FROM scratch AS release
COPY --from=build /src/build/release /

FROM ${BASE} AS files
ARG ARCH
COPY tools/sysroot.sh packaging/container/fetch.sh /container/
RUN bash /container/fetch.sh /system $ARCH
COPY --from=release / /image/opt/kafka/
COPY packaging/container /container
RUN bash /container/assemble.sh /image /system

# These give the image its processor. Podman 4.3 and Docker's old builder have no variables for platforms, and need an instruction in each stage.
FROM --platform=linux/arm64 scratch AS arm64
USER 1000:0
FROM --platform=linux/amd64 scratch AS amd64
USER 1000:0

FROM ${ARCH:-scratch}
COPY --from=files /image /
ENV PATH=/opt/kafka/bin:/usr/bin
# Group 0 owns the writable directories, so that any user ID works.
USER 1000:0
WORKDIR /home/appuser
# Not /var/lib/kafka/data: a new volume there would hide the data of those who mount its parent.
VOLUME /var/lib/kafka
# No EXPOSE: under Podman 4.3, Testcontainers for Node.js waits in vain for such a port to be published.
# Not an ENTRYPOINT: Testcontainers and many compose files replace the command.
CMD ["/etc/kafka/docker/run"]
