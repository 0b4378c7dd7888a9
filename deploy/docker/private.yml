# Adds to docker-compose.yml: a run with secure aggregation, in which the six agents belong to
# three partners. It has no differential privacy, so its sums can still reveal samples
# (docs/privacy.md).
#
#   export COMPOSE_FILE=docker-compose.yml:deploy/docker/private.yml
#   docker compose up

x-keys: &keys
  keys: {condition: service_completed_successfully}

x-keeper: &keeper
  extends: {file: deploy/docker/common.yml, service: program}
  environment:
    COPPICE_BOOTSTRAP: brokers:19092
    COPPICE_KEEPER_PARTNERS: partners/partners.txt
  volumes: ["partners:/var/lib/coppice/partners"]
  mem_limit: 352m
  depends_on:
    <<: *keys
    registry: {condition: service_healthy}

services:
  # Creates the keys of all partners and agents, and ends. In a real run, each partner makes its
  # own.
  keys:
    extends: {file: deploy/docker/common.yml, service: command}
    restart: on-failure:5
    command: [keys, trial, --out, partners, --slots, slots, --agents, "${COPPICE_PARTITION_COUNT:-20}"]
    volumes: ["partners:/var/lib/coppice/partners", "slots:/var/lib/coppice/slots"]
    mem_limit: 256m

  # Each partner has a keeper. Only all keepers together can unblind the sum of a round's updates.
  keeper-a:
    <<: *keeper
    command: [keeper, --partner, partner-a, --key-file, partners/partner-a/key.pem, --directory, partners/partner-a/memory]

  keeper-b:
    <<: *keeper
    command: [keeper, --partner, partner-b, --key-file, partners/partner-b/key.pem, --directory, partners/partner-b/memory]

  keeper-c:
    <<: *keeper
    command: [keeper, --partner, partner-c, --key-file, partners/partner-c/key.pem, --directory, partners/partner-c/memory]

  agent:
    depends_on: *keys

  run:
    volumes: ["./deploy/docker/run-private.yaml:/etc/coppice/run.yaml:ro", "partners:/etc/coppice/partners:ro"]
    environment: {RUN_FILE: run-private.yaml}
    depends_on: *keys

  # Lets partners elsewhere take part, once 'coppice invite' has invited them: docs/coalitions.md.
  relay:
    extends: {file: deploy/docker/common.yml, service: serves-partners}
    environment: {COPPICE_BOOTSTRAP: "brokers:19092"}
    # With COPPICE_USER, it runs as that user, and shares the directory ./coalition with commands on
    # this machine. Otherwise it has a volume.
    user: &operator ${COPPICE_USER:-10001}
    volumes: &coalition ["${COPPICE_USER:+./}coalition:/var/lib/coppice/coalition"]
    depends_on:
      registry: {condition: service_healthy}

  coppice:
    user: *operator
    volumes: *coalition

volumes:
  partners:
  coalition:
