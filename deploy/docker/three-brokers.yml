# Adds to docker-compose.yml: three brokers that are also controllers. All three store every record, and at least two acknowledge it. So any
# one of them may fail.
#
#   docker compose -f docker-compose.yml -f deploy/docker/three-brokers.yml up
#
# Use this file from the first start: existing topics keep their number of replicas.

x-environment: &environment
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 2
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: 2

x-clients: &clients
  depends_on:
    kafka-2: {condition: service_healthy}
    kafka-3: {condition: service_healthy}

x-settings: &settings
  COPPICE_BOOTSTRAP: kafka:19092,kafka-2:19092,kafka-3:19092

services:
  kafka:
    environment: *environment

  kafka-2:
    extends: {file: deploy/docker/common.yml, service: broker}
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://kafka-2:19092,HOST://127.0.0.1:${COPPICE_KAFKA_2_PORT:-9192}
    ports: ["127.0.0.1:${COPPICE_KAFKA_2_PORT:-9192}:9092"]
    volumes: ["kafka-2:/var/lib/kafka/data"]
    depends_on: &first
      kafka: {condition: service_started} # by then, relay.yml has created its key

  kafka-3:
    extends: {file: deploy/docker/common.yml, service: broker}
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://kafka-3:19092,HOST://127.0.0.1:${COPPICE_KAFKA_3_PORT:-9292}
    ports: ["127.0.0.1:${COPPICE_KAFKA_3_PORT:-9292}:9092"]
    volumes: ["kafka-3:/var/lib/kafka/data"]
    depends_on: *first

  registry:
    <<: *clients
    environment:
      APICURIO_KAFKASQL_BOOTSTRAP_SERVERS: kafka:19092,kafka-2:19092,kafka-3:19092

  aggregator:
    <<: *clients
    environment: *settings

  pruning-service:
    <<: *clients
    environment: *settings

  agent:
    <<: *clients
    environment: *settings

  run:
    <<: *clients
    environment: *settings

  page:
    <<: *clients
    environment: *settings

  coppice:
    environment: *settings

volumes:
  kafka-2:
  kafka-3:
