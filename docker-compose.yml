# Coppice on one machine: six agents train LeNet-5 on the shipped digits, and PruneFL prunes it.
# Nothing here is private: everybody who can reach the broker can read every agent's update.
#
#   docker compose up        # shows the training and its audit; the page is http://localhost:8085
#
#   agent --updates--> aggregator --aggregates--> pruning-service --masks--> agent
#
# Each arrow is a Kafka topic. deploy/docker/common.yml has the limits, health checks and Kafka's
# settings. Beside it, private.yml trains with secure aggregation, and monitoring.yml adds Grafana:
# see docs/docker.md.

name: coppice

x-log: &log
  kafka: {condition: service_healthy}
  registry: {condition: service_healthy}

services:
  # The log. The services never call each other; they only read and write its topics.
  kafka:
    extends: {file: deploy/docker/common.yml, service: broker}
    ports: ["127.0.0.1:${COPPICE_KAFKA_PORT:-9092}:9092"]
    volumes: ["kafka:/var/lib/kafka/data"]

  # Serves the Avro schemas of the records, with Confluent's API at /apis/ccompat/v7.
  registry:
    extends: {file: deploy/docker/common.yml, service: apicurio}
    ports: ["127.0.0.1:${COPPICE_REGISTRY_PORT:-8081}:8080"]
    depends_on:
      kafka: {condition: service_healthy}

  # Each agent trains on its own part of the digits, and publishes one update per round.
  agent:
    extends: {file: deploy/docker/common.yml, service: program}
    command: [agent]
    scale: 6
    environment:
      COPPICE_AGENT_ID: agent
      # A replica holds the lowest free slot while it runs. The slot has a name, a key and a part of
      # the data.
      COPPICE_AGENT_SLOTS: /var/lib/coppice/slots
      COPPICE_AGENT_DATA: /data
      COPPICE_AGENT_PARTITION: dirichlet:0.5
      COPPICE_AGENT_PARTITION_COUNT: ${COPPICE_PARTITION_COUNT:-20}
      COPPICE_AGENT_PARTITION_SEED: 1
    volumes: ["./data/mnist:/data:ro", "slots:/var/lib/coppice/slots"]
    mem_limit: 352m
    depends_on: *log

  # A Kafka Streams application that opens rounds and sums their updates. You can scale it in
  # mid-run.
  aggregator:
    extends: {file: deploy/docker/common.yml, service: builds-image}
    command: [aggregator]
    tmpfs: ["/var/lib/coppice/state:size=128m,uid=10001,gid=10001,mode=0700"] # restored from the log
    mem_limit: 768m
    depends_on: *log

  # Evaluates the model, and publishes the masks that say which weights stay.
  pruning-service:
    extends: {file: deploy/docker/common.yml, service: program}
    command: [pruning-service, --test-data, /data]
    volumes: ["${COPPICE_TEST_DATA:-./data/mnist}:/data:ro"]
    mem_limit: 640m
    depends_on: *log

  # Starts the run of run.yaml unless it exists, shows its rounds, audits it, and ends.
  run:
    extends: {file: deploy/docker/common.yml, service: shows-run}
    volumes: ["./deploy/docker/run.yaml:/etc/coppice/run.yaml:ro"]
    depends_on:
      registry: {condition: service_started} # it waits for the registry itself, and says so

  # Shows the runs live in a browser on this machine.
  page:
    extends: {file: deploy/docker/common.yml, service: serves-page}
    ports: ["127.0.0.1:${COPPICE_PAGE_PORT:-8085}:8085"]
    depends_on: *log

  # Runs any command, and is not started by 'up':
  # docker compose run --rm coppice tail updates --follow
  coppice:
    extends: {file: deploy/docker/common.yml, service: command}
    profiles: [commands]
    mem_limit: 1g

volumes:
  kafka:
  keys: # empty until deploy/docker/relay.yml protects the log
  slots:
