# Adds to docker-compose.yml: a relay for partners elsewhere, instead of the six agents and their run.
# Kafka then needs a key, the registry a password, and the page a token. Closing their ports would not do,
# because on Linux every account can reach a container's own address.
#
#   export COMPOSE_FILE=docker-compose.yml:deploy/docker/relay.yml COPPICE_HOST=fl.example.org
#   docker compose up -d
#
# docs/docker.md shows how to invite the partners.

# With COPPICE_USER, commands run as that user, and share the directory ./coalition with commands on
# this machine. Otherwise it is a volume.
x-operator: &operator ${COPPICE_USER:-10001}
x-coalition: &coalition ${COPPICE_USER:+./}coalition:/var/lib/coppice/coalition

x-keys: &keys keys:/var/lib/coppice/keys:ro
x-login: &login
  COPPICE_COMMAND_CONFIG: /var/lib/coppice/keys/client.properties
x-client: &client
  environment: *login
  volumes: [*keys]

services:
  # Creates the key and the password, and ends.
  keys:
    extends: {file: deploy/docker/common.yml, service: command}
    entrypoint: [bash, /etc/coppice/make-keys]
    environment:
      COPPICE_USER: ${COPPICE_USER:-}
      KAFKA_PORT: ${COPPICE_KAFKA_PORT:-9092}
      REGISTRY_PORT: ${COPPICE_REGISTRY_PORT:-8081}
    user: *operator
    volumes: [*coalition, "keys:/var/lib/coppice/keys", "./deploy/docker/make-keys:/etc/coppice/make-keys:ro"]
    mem_limit: 256m

  kafka:
    environment: {COPPICE_NEEDS_KEY: "true"}
    depends_on:
      keys: {condition: service_completed_successfully}

  registry:
    environment: {QUARKUS_CONFIG_LOCATIONS: /var/lib/coppice/keys/registry.properties}
    volumes: [*keys]

  aggregator: *client

  pruning-service: *client

  page:
    <<: *client
    extends: {file: deploy/docker/common.yml, service: needs-token}

  relay:
    extends: {file: deploy/docker/common.yml, service: serves-partners}
    environment: {<<: *login, COPPICE_BOOTSTRAP: "brokers:19092"}
    user: *operator
    volumes: [*coalition, *keys]
    depends_on:
      registry: {condition: service_healthy}

  coppice:
    environment: *login
    user: *operator
    volumes: [*coalition, *keys]

  agent:
    <<: *client
    scale: 0

  run:
    <<: *client
    scale: 0

volumes:
  coalition:
