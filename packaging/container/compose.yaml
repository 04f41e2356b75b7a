# Three brokers, on localhost:19092, 29092 and 39092. Other containers of this project use kafka1:9092 and so on.
#   docker compose -f packaging/container/compose.yaml up
# Before `up`, --profile registry adds the schema registry on localhost:8081, and --profile console also the console on localhost:8080.
x-settings: &settings
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9093,2@kafka2:9093,3@kafka3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

services:
  kafka1:
    image: moldau
    pull_policy: never
    hostname: kafka1
    ports: ["127.0.0.1:19092:9094"]
    volumes: ["data1:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka1:9092,HOST://localhost:19092
  kafka2:
    image: moldau
    pull_policy: never
    hostname: kafka2
    ports: ["127.0.0.1:29092:9094"]
    volumes: ["data2:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka2:9092,HOST://localhost:29092
  kafka3:
    image: moldau
    pull_policy: never
    hostname: kafka3
    ports: ["127.0.0.1:39092:9094"]
    volumes: ["data3:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka3:9092,HOST://localhost:39092
  registry:
    profiles: [registry, console]
    image: moldau
    pull_policy: never
    # The registry has no accounts here, so do not publish it on another address.
    ports: ["127.0.0.1:8081:8081"]
    depends_on: [kafka1, kafka2, kafka3]
    command: moldau registry --bootstrap-server kafka1:9092,kafka2:9092,kafka3:9092 --listen 0.0.0.0:8081 --no-login
  console:
    profiles: [console]
    image: moldau
    pull_policy: never
    # The console has no users here, so do not publish it on another address.
    ports: ["127.0.0.1:8080:8080"]
    depends_on: [registry]
    command: >-
      moldau console --bootstrap-server kafka1:9092,kafka2:9092,kafka3:9092 --registry http://registry:8081
      --listen 0.0.0.0:8080 --no-login

volumes:
  data1:
  data2:
  data3:
