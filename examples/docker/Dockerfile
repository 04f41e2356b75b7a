# moldau app producer and moldau app consumer, clients of any Kafka cluster. From the folder that has the Makefile:
#   docker build -f examples/docker/Dockerfile --target producer -t moldau-producer .
#   docker build -f examples/docker/Dockerfile --target consumer -t moldau-consumer .
#   docker run --rm -p 127.0.0.1:8082:8082 moldau-producer --bootstrap-server HOST:9092
#   docker run --rm -p 127.0.0.1:8081:8081 moldau-consumer --bootstrap-server HOST:9092
FROM debian:12 AS build
RUN apt-get update && apt-get install -y --no-install-recommends gcc g++ make python3 libc6-dev libzstd-dev liblz4-dev \
    libsnappy-dev zlib1g-dev libssl-dev librdkafka-dev libjansson-dev libexpat1-dev libmicrohttpd-dev libsqlite3-dev \
    libyaml-dev libcurl4-openssl-dev libpcre2-dev libkrb5-dev libxxhash-dev
COPY . /src
RUN make -C /src -j"$(nproc)" && make -C /src install DESTDIR=/out

FROM debian:12-slim AS run
RUN apt-get update && apt-get install -y --no-install-recommends librdkafka1 libssl3 libmicrohttpd12 libsqlite3-0 libyaml-0-2 tzdata \
    libcurl4 ca-certificates && rm -rf /var/lib/apt/lists/*
COPY --from=build /out/usr/local /usr/local
USER nobody

# The programs themselves get a stop's SIGTERM; there is no shell in between.
# They listen on every address of the container and have no login, so publish the port only to those who may use the topic.
FROM run AS producer
EXPOSE 8082
HEALTHCHECK CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/8082 && printf 'GET /msk-producer-healthCheck HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q Healthy <&3"]
ENTRYPOINT ["moldau", "app", "producer", "--host", ""]

FROM run AS consumer
EXPOSE 8081
HEALTHCHECK CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/8081 && printf 'GET /msk-consumer-healthCheck HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q Healthy <&3"]
ENTRYPOINT ["moldau", "app", "consumer", "--host", ""]
