#!/bin/sh
# Runs a Java class from the jars in libs/ or on $CLASSPATH, such as a Kafka Streams application.
set -eu
base=$(readlink -f "$0")
base=${base%/*/*}
if [ $# = 0 ]; then
    echo "USAGE: $0 classname [opts]" >&2
    exit 1
fi
if [ "$1" = kafka.docker.KafkaDockerWrapper ] && [ -x /etc/confluent/docker/setup ]; then # in moldau's image
    shift
    exec /etc/confluent/docker/setup "$@"
fi
if [ -z "${CLASSPATH-}" ] && ! ls "$base"/libs/*.jar >/dev/null 2>&1; then
    echo "moldau does not include Apache Kafka's jars; fetch them with: mvn -q -f '$base/libs'" >&2
    exit 1
fi
# shellcheck disable=SC2086 # each variable is a list of options
exec "${JAVA_HOME:+$JAVA_HOME/bin/}java" ${KAFKA_HEAP_OPTS-} ${KAFKA_OPTS-} -cp "${CLASSPATH:+$CLASSPATH:}$base/libs/*" "$@"
