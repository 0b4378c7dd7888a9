# Adds to docker-compose.yml: a relay for partners elsewhere, instead of the six agents and their run.
#
#   export COMPOSE_FILE=docker-compose.yml:deploy/docker/relay.yml COPPICE_HOST=fl.example.org
#   docker compose up -d
#
# docs/docker.md shows how to invite the partners.

services:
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

  agent:
    scale: 0

  run:
    scale: 0

volumes:
  coalition:
