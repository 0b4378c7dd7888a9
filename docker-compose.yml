# A whole Coppice on one machine: broker, schema registry, aggregator, pruning service, six agents of three partners with their
# keepers, and a run with secure aggregation on the shipped digits. It has no differential privacy (docs/privacy.md).
#
#   docker compose up        # shows the training and its audit; the page is http://localhost:8085
#
# deploy/docker/three-brokers.yml and deploy/docker/secure.yml extend this file; see docs/operations.md.

name: coppice

x-service: &service
  attach: false # 'up' shows only the service 'run'; 'docker compose logs' has the others
  restart: unless-stopped
  init: true
  read_only: true
  tmpfs: ["/tmp:exec,size=64m,mode=1777"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 40s
  networks: [coppice]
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

# A program of Coppice.
x-program: &program
  <<: *service
  image: ${COPPICE_REPOSITORY:-ghcr.io/coppice/coppice}:0.1.0-SNAPSHOT
  pull_policy: never # the service 'keys' pulls or builds it for all
  depends_on:
    kafka: {condition: service_healthy}
    registry: {condition: service_healthy}
    keys: {condition: service_completed_successfully}
  cpus: 1

x-settings: &settings
  COPPICE_BOOTSTRAP: kafka:19092
  COPPICE_REGISTRY: http://registry:8080/apis/ccompat/v7
  COPPICE_LOG_FORMAT: ${COPPICE_LOG_FORMAT:-text}
  COPPICE_LOG_LEVEL: ${COPPICE_LOG_LEVEL:-INFO}

# A partner's keeper.
x-keeper: &keeper
  <<: *program
  command: [keeper]
  volumes: ["partners:/var/lib/coppice/partners"]
  mem_limit: 352m
  healthcheck:
    <<: *health
    test: [CMD, bash, -c, *answers, "8084", /health]

x-keeper-settings: &keeper-settings
  <<: *settings
  COPPICE_KEEPER_PARTNERS: /var/lib/coppice/partners/partners.txt

services:
  kafka:
    <<: *service
    image: apache/kafka:4.3.1
    command: [/etc/coppice/start-broker]
    environment:
      # A single one of these variables replaces all settings of the image, so this is the full list.
      CLUSTER_ID: Y29wcGljZS1jb21wb3NlMQ
      KAFKA_HEAP_OPTS: -Xms256m -Xmx512m
      KAFKA_JVM_PERFORMANCE_OPTS: -XX:+UseSerialGC # the usual collector is for large heaps and many cores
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
    ports: ["127.0.0.1:${COPPICE_KAFKA_PORT:-9092}:9092"]
    volumes:
      - kafka:/var/lib/kafka/data
      - ./deploy/docker/start-broker:/etc/coppice/start-broker:ro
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

  # Apicurio Registry, with Confluent's API at /apis/ccompat/v7.
  # It keeps its schemas in Kafka, beside the records that need them.
  registry:
    <<: *service
    image: apicurio/apicurio-registry:3.3.3
    environment:
      APICURIO_STORAGE_KIND: kafkasql
      APICURIO_KAFKASQL_BOOTSTRAP_SERVERS: kafka:19092
      APICURIO_RULES_GLOBAL_COMPATIBILITY: BACKWARD
      QUARKUS_HTTP_ACCESS_LOG_ENABLED: "false"
      # Clients cache schemas, so it is mostly idle, and only its start must be fast.
      JAVA_OPTS_APPEND: -XX:MaxRAMPercentage=50 -XX:TieredStopAtLevel=1
    ports: ["127.0.0.1:${COPPICE_REGISTRY_PORT:-8081}:8080"]
    depends_on:
      kafka: {condition: service_healthy}
    mem_limit: 768m
    cpus: 2
    healthcheck:
      <<: *health
      start_period: 300s
      start_interval: 2s # the others wait for it
      test: [CMD, bash, -c, *answers, "9000", /health/ready]

  aggregator:
    <<: *program
    command: [aggregator]
    environment: *settings
    tmpfs:
      - /tmp:exec,size=64m,mode=1777
      # It restores its state from the log.
      - /var/lib/coppice/state:size=128m,uid=10001,gid=10001,mode=0700
    mem_limit: 768m
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, *answers, "8084", /health]

  pruning-service:
    <<: *program
    command: [pruning-service]
    environment:
      <<: *settings
      COPPICE_PRUNING_TEST_DATA: /data
    volumes: ["${COPPICE_TEST_DATA:-./data/mnist}:/data:ro"]
    mem_limit: 640m
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, *answers, "8084", /health]

  # Creates the keys of all partners and agents, and ends. In a real run, each partner makes its own: docs/privacy.md.
  keys:
    <<: *program
    # A snapshot says 'build', so its image is never stale. A release says 'missing': pull it, and
    # build only if that fails.
    pull_policy: build
    build:
      context: .
      dockerfile: deploy/docker/Dockerfile
      args: {WARM_UP: "${COPPICE_WARM_UP:-false}"}
    depends_on: []
    restart: on-failure:5
    command: [keys, trial, --out, partners, --slots, slots, --agents, "${COPPICE_PARTITION_COUNT:-20}"]
    volumes: ["partners:/var/lib/coppice/partners", "slots:/var/lib/coppice/slots"]
    mem_limit: 256m

  keeper-a:
    <<: *keeper
    environment:
      <<: *keeper-settings
      COPPICE_KEEPER_PARTNER: partner-a
      COPPICE_KEEPER_KEY_FILE: /var/lib/coppice/partners/partner-a/key.pem
      COPPICE_KEEPER_DIRECTORY: /var/lib/coppice/partners/partner-a/memory

  keeper-b:
    <<: *keeper
    environment:
      <<: *keeper-settings
      COPPICE_KEEPER_PARTNER: partner-b
      COPPICE_KEEPER_KEY_FILE: /var/lib/coppice/partners/partner-b/key.pem
      COPPICE_KEEPER_DIRECTORY: /var/lib/coppice/partners/partner-b/memory

  keeper-c:
    <<: *keeper
    environment:
      <<: *keeper-settings
      COPPICE_KEEPER_PARTNER: partner-c
      COPPICE_KEEPER_KEY_FILE: /var/lib/coppice/partners/partner-c/key.pem
      COPPICE_KEEPER_DIRECTORY: /var/lib/coppice/partners/partner-c/memory

  agent:
    <<: *program
    command: [agent]
    environment:
      <<: *settings
      COPPICE_AGENT_ID: agent
      # A replica holds the lowest free slot while it runs. The slot has a name, a key and a part of the data.
      COPPICE_AGENT_SLOTS: /var/lib/coppice/slots
      COPPICE_AGENT_DATA: /data
      COPPICE_AGENT_PARTITION: dirichlet:0.5
      COPPICE_AGENT_PARTITION_COUNT: ${COPPICE_PARTITION_COUNT:-20}
      COPPICE_AGENT_PARTITION_SEED: 1
    volumes:
      - ./data/mnist:/data:ro
      - slots:/var/lib/coppice/slots
    scale: 6
    mem_limit: 352m
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, *answers, "8084", /health]

  # Starts the run of deploy/docker/run.yaml unless it exists, shows its rounds, audits it, and ends.
  run:
    <<: *program
    attach: true
    restart: "no" # an error stays the last line
    entrypoint: [bash, /etc/coppice/show-run]
    environment:
      <<: *settings
      PAGE_PORT: ${COPPICE_PAGE_PORT:-8085}
    depends_on:
      registry: {condition: service_started} # it waits for the registry itself, and says so
      keys: {condition: service_completed_successfully}
    volumes:
      - ./deploy/docker/show-run:/etc/coppice/show-run:ro
      - ./deploy/docker/run.yaml:/etc/coppice/run.yaml:ro
      - partners:/etc/coppice/partners:ro
    mem_limit: 512m

  # Lets partners elsewhere take part, once 'coppice invite' has invited them: docs/coalitions.md.
  relay:
    <<: *program
    command: [relay]
    environment:
      <<: *settings
      COPPICE_RELAY_NAME: ${COPPICE_HOST:-localhost}:${COPPICE_RELAY_PORT:-8443}
    # With COPPICE_USER, it runs as that user, and shares the directory ./coalition with commands on
    # this machine. Otherwise it has a volume.
    user: &operator ${COPPICE_USER:-10001}
    volumes: &coalition ["${COPPICE_USER:+./}coalition:/var/lib/coppice/coalition"]
    ports: ["${COPPICE_RELAY_PORT:-8443}:8443"]
    mem_limit: 384m
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, *answers, "8084", /health]

  # Shows the runs live in a browser on this machine: http://localhost:8085.
  page:
    <<: *program
    command: [page, --listen, 0.0.0.0, --no-token]
    environment: *settings
    ports: ["127.0.0.1:${COPPICE_PAGE_PORT:-8085}:8085"]
    mem_limit: 384m
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, *answers, "8085", /]

  # Runs any command, and is not started by 'up': docker compose run --rm coppice run list
  coppice:
    <<: *program
    profiles: [commands]
    restart: "no"
    depends_on: []
    environment: *settings
    user: *operator
    volumes: *coalition
    mem_limit: 1g

  # Profile `observe`: docker compose --profile observe up. Prometheus on http://localhost:9090, Grafana on http://localhost:3000.
  prometheus:
    <<: *service
    image: prom/prometheus:v3.5.0
    profiles: [observe]
    user: "65534:65534"
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
      - --storage.tsdb.retention.size=4GB
    ports: ["127.0.0.1:${COPPICE_PROMETHEUS_PORT:-9090}:9090"]
    volumes:
      - ./deploy/docker/observe/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/charts/coppice/files/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
    mem_limit: 512m
    cpus: 1
    healthcheck:
      <<: *health
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:9090/-/ready"]

  grafana:
    <<: *service
    image: grafana/grafana:12.1.1
    profiles: [observe]
    user: "472:0"
    environment:
      # Anybody on this machine may view the dashboard. Only the administrator may change it, in a copy.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_SECURITY_ADMIN_PASSWORD: ${COPPICE_GRAFANA_PASSWORD:-coppice}
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
      GF_LOG_MODE: console
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/coppice-dashboards/coppice.json
    ports: ["127.0.0.1:${COPPICE_GRAFANA_PORT:-3000}:3000"]
    volumes:
      - ./deploy/docker/observe/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/docker/observe/grafana/dashboards:/var/lib/coppice-dashboards:ro
      - grafana:/var/lib/grafana
    mem_limit: 512m
    cpus: 1
    depends_on:
      prometheus: {condition: service_healthy}
    healthcheck:
      <<: *health
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:3000/api/health"]

networks:
  coppice:

volumes:
  kafka:
  slots:
  partners:
  coalition:
  prometheus:
  grafana:
