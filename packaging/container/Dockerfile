# A Kafka image that can stand in for apache/kafka, confluentinc/cp-kafka and bitnami/kafka. From the root of the repository:
#   docker build -f packaging/container/Dockerfile -t moldau .
# After `make dist` on Debian 12, --build-context release=build/release skips the compilation.
ARG BASE=debian:12

FROM ${BASE} AS build
WORKDIR /src
COPY tools/setup.sh tools/
RUN bash -c '. tools/setup.sh && moldau_setup build'
COPY . .
RUN make -s -j"$(nproc)" dist

FROM scratch AS release
COPY --from=build /src/build/release /

FROM ${BASE} AS files
RUN apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq install --no-install-recommends \
    busybox ca-certificates libcurl4 libgssapi-krb5-2 libjansson4 libmicrohttpd12 libyaml-0-2
COPY --from=release / /image/opt/kafka/
COPY packaging/container /container
RUN bash /container/assemble.sh /image

FROM scratch
COPY --from=files /image /
ENV PATH=/opt/kafka/bin:/usr/bin
# Group 0 owns the writable directories, so that any user ID works.
USER 1000:0
WORKDIR /home/appuser
# No EXPOSE: under Podman 4.3, Testcontainers for Node.js waits in vain for such a port to be published.
# Not an ENTRYPOINT: Testcontainers and many compose files replace the command.
CMD ["/etc/kafka/docker/run"]
