# Templates that docker-compose.yml and the files beside this one extend. Do not start this file
# itself.

x-service: &service
  attach: false # 'up' shows only the service 'run'; 'docker compose logs' has the others
  restart: unless-stopped
  init: true
  read_only: true
  tmpfs: ["/tmp:exec,size=64m,mode=1777"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 40s
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

x-health: &health
  interval: 30s
  timeout: 20s
  retries: 3
  start_period: 120s
  start_interval: 20s # with 1 s the checks would take 40 % of a small machine while the programs start

# Checks that 127.0.0.1:$0 answers a request for $1. The images have no curl.
x-answers: &answers 'exec 3<>"/dev/tcp/127.0.0.1/$$0" && printf "GET $$1 HTTP/1.0\r\nHost: localhost\r\n\r\n" >&3 && read -r status <&3 && [[ $$status == *" 200 "* ]]'

x-settings: &settings
  COPPICE_BOOTSTRAP: kafka:19092
  COPPICE_REGISTRY: http://registry:8080/apis/ccompat/v7
  COPPICE_LOG_FORMAT: ${COPPICE_LOG_FORMAT:-text}
  COPPICE_LOG_LEVEL: ${COPPICE_LOG_LEVEL:-INFO}

x-command: &command
  <<: *service
  image: ${COPPICE_REPOSITORY:-localhost/coppice}:0.1.0-SNAPSHOT
  pull_policy: never # one service pulls or builds it for all
  environment: *settings
  cpus: 1

services:
  # Any other image. It must add the test of its health check.
  third-party:
    <<: *service
    healthcheck: *health

  broker:
    <<: *service
    image: apache/kafka:4.3.1
    # Not the image's 1000:1000. The local account with both these ids could read the container's files in /proc.
    user: "1000:10001"
    command: [/etc/coppice/start-broker]
    environment:
      # A single one of these variables replaces all settings of the image, so this is the full
      # list.
      CLUSTER_ID: Y29wcGljZS1jb21wb3NlMQ
      KAFKA_HEAP_OPTS: -Xms256m -Xmx512m
      # Java's usual collector and its optimising compiler only pay off with many cores and heavy
      # traffic.
      KAFKA_JVM_PERFORMANCE_OPTS: -XX:+UseSerialGC -XX:TieredStopAtLevel=1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_NODE_ID: 1
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      # CLIENTS is for the services, HOST for programs on this machine.
      KAFKA_LISTENERS: CLIENTS://:19092,HOST://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://kafka:19092,HOST://127.0.0.1:${COPPICE_KAFKA_PORT:-9092}
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CLIENTS:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: CLIENTS
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_NUM_PARTITIONS: 1
      KAFKA_DEFAULT_REPLICATION_FACTOR: 1
      KAFKA_MIN_INSYNC_REPLICAS: 1
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      # Kafka's default of 50 makes the first start slow.
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 4
      KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: 4
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: 1
      KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: "false"
      # Each write is synced, because no replica helps after a power cut.
      KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: 1
      # A record is up to 16 MiB, as large as a model's mask.
      KAFKA_MESSAGE_MAX_BYTES: 16777216
      KAFKA_REPLICA_FETCH_MAX_BYTES: 16777216
      # Logs and consumer offsets are kept forever, so a run can resume at any time.
      KAFKA_LOG_RETENTION_MS: -1
      KAFKA_OFFSETS_RETENTION_MINUTES: 2147483647
      # Readers wait for transactions of killed writers. This ends them soon after their time-out.
      KAFKA_TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS: 1000
      # A new group waits this long for its second member.
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 1000
    networks:
      default: {aliases: [brokers]} # resolves to every broker that is running
    volumes: ["./start-broker:/etc/coppice/start-broker:ro", "keys:/var/lib/coppice/keys:ro"]
    tmpfs:
      - /tmp:exec,size=64m,mode=1777
      # The image writes its settings here.
      - /opt/kafka/config:size=1m,uid=1000,gid=1000,mode=0755
      - /opt/kafka/logs:size=64m,uid=1000,gid=1000,mode=0755
    mem_limit: 1g
    cpus: 2
    stop_grace_period: 60s
    healthcheck:
      <<: *health
      start_interval: 1s # the others wait for it
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/19092"]

  # It keeps its schemas in Kafka, beside the records that need them.
  apicurio:
    <<: *service
    image: apicurio/apicurio-registry:3.3.3
    user: "10001:0" # not the id of a local account, as for the broker
    environment:
      APICURIO_STORAGE_KIND: kafkasql
      APICURIO_KAFKASQL_BOOTSTRAP_SERVERS: kafka:19092
      APICURIO_RULES_GLOBAL_COMPATIBILITY: BACKWARD
      QUARKUS_HTTP_ACCESS_LOG_ENABLED: "false"
      # Clients cache schemas, so it is mostly idle, and only its start must be fast.
      JAVA_OPTS_APPEND: -XX:MaxRAMPercentage=50 -XX:TieredStopAtLevel=1
    mem_limit: 768m
    cpus: 2
    healthcheck:
      <<: *health
      start_period: 300s
      start_interval: 2s # the others wait for it
      test: [CMD, bash, -c, *answers, "9000", /health/ready]

  # A command of Coppice that ends.
  command:
    <<: *command
    restart: "no" # an error stays the last line

  # A command of Coppice that keeps running.
  program: &program
    <<: *command
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, *answers, "8084", /health]

  # 'coppice join' opens no port. It counts as healthy once the directory $PARTNER has its owner's consent.
  partner:
    <<: *command
    healthcheck:
      <<: *health
      start_period: 300s
      start_interval: 2s
      test: [CMD, bash, -c, 'test -e "$$PARTNER/home/consent.json"']

  builds-image:
    <<: *program
    # A snapshot says 'build', so its image is never stale. A release says 'missing': pull it from
    # COPPICE_REPOSITORY, and build only if that fails.
    pull_policy: build
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
      # The warm-up adds about 90 s to the build, and speeds up every start of a program.
      args: {WARM_UP: "${COPPICE_WARM_UP:-true}"}

  shows-run:
    <<: *command
    attach: true
    restart: "no"
    entrypoint: [bash, /etc/coppice/show-run]
    environment:
      <<: *settings
      PAGE_PORT: ${COPPICE_PAGE_PORT:-8085}
    volumes: ["./show-run:/etc/coppice/show-run:ro", "keys:/var/lib/coppice/keys:ro"]
    mem_limit: 512m

  serves-page:
    <<: *command
    command: [page, --listen, 0.0.0.0, --no-token]
    mem_limit: 384m
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, *answers, "8085", /]

  # Adds to serves-page: a new token at each start. /tmp/page.txt has the address with it.
  needs-token:
    entrypoint:
      - bash
      - -c
      - >-
        cat /proc/sys/kernel/random/uuid > /tmp/token &&
        echo "http://localhost:${COPPICE_PAGE_PORT:-8085}/?token=$$(< /tmp/token)" > /tmp/page.txt &&
        exec coppice "$$@"
      - coppice
    command: [page, --listen, 0.0.0.0, --token-file, /tmp/token]
    healthcheck:
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/8085"]

  serves-partners:
    <<: *program
    command: [relay]
    environment:
      <<: *settings
      COPPICE_RELAY_NAME: ${COPPICE_HOST:-localhost}:${COPPICE_RELAY_PORT:-8443}
    ports: ["${COPPICE_RELAY_PORT:-8443}:8443"]
    mem_limit: 384m
