# Adds to docker-compose.yml: three brokers that are also controllers. All three store every record, and at least two acknowledge it. So any
# one of them may fail.
#
#   docker compose -f docker-compose.yml -f deploy/docker/three-brokers.yml up
#
# Use this file from the first start: existing topics keep their number of replicas.

x-environment: &environment
  CLUSTER_ID: Y29wcGljZS1jb21wb3NlMQ
  KAFKA_HEAP_OPTS: -Xms256m -Xmx512m
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_LISTENERS: CLIENTS://:19092,HOST://:9092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CLIENTS:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: CLIENTS
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
  KAFKA_NUM_PARTITIONS: 1
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 2
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: 2
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: "false"
  KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: 1 # on one machine, a power cut hits all replicas
  KAFKA_MESSAGE_MAX_BYTES: 16777216
  KAFKA_REPLICA_FETCH_MAX_BYTES: 16777216
  KAFKA_LOG_RETENTION_MS: -1
  KAFKA_OFFSETS_RETENTION_MINUTES: 2147483647
  KAFKA_TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS: 1000
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 1000

x-broker: &broker
  attach: false
  image: apache/kafka:4.3.1
  restart: unless-stopped
  init: true
  read_only: true
  tmpfs:
    - /tmp:exec,size=64m,mode=1777
    - /opt/kafka/config:size=1m,uid=1000,gid=1000,mode=0755
    - /opt/kafka/logs:size=64m,uid=1000,gid=1000,mode=0755
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 60s
  networks: [coppice]
  mem_limit: 1g
  cpus: 2
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}
  healthcheck:
    test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/19092"]
    interval: 30s
    timeout: 20s
    retries: 3
    start_period: 120s
    start_interval: 2s

x-clients: &clients
  depends_on:
    kafka-2: {condition: service_healthy}
    kafka-3: {condition: service_healthy}

x-settings: &settings
  COPPICE_BOOTSTRAP: kafka:19092,kafka-2:19092,kafka-3:19092

services:
  kafka:
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://kafka:19092,HOST://127.0.0.1:${COPPICE_KAFKA_PORT:-9092}

  kafka-2:
    <<: *broker
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://kafka-2:19092,HOST://127.0.0.1:${COPPICE_KAFKA_2_PORT:-9192}
    ports: ["127.0.0.1:${COPPICE_KAFKA_2_PORT:-9192}:9092"]
    volumes: ["kafka-2:/var/lib/kafka/data"]

  kafka-3:
    <<: *broker
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://kafka-3:19092,HOST://127.0.0.1:${COPPICE_KAFKA_3_PORT:-9292}
    ports: ["127.0.0.1:${COPPICE_KAFKA_3_PORT:-9292}:9092"]
    volumes: ["kafka-3:/var/lib/kafka/data"]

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

  relay:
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
