# Adds to docker-compose.yml: three partners train with secure aggregation, instead of the six agents.
# Each runs 'coppice join', and reaches the log through the relay, as a real partner does. The run has no
# differential privacy, so its sums can still reveal samples (docs/privacy.md).
#
#   export COMPOSE_FILE=docker-compose.yml:deploy/docker/private.yml
#   docker compose up
#
# For real partners, take relay.yml instead.

x-coalition: &coalition trial-coalition:/var/lib/coppice/coalition
x-files: &files partners:/var/lib/coppice/partners

# The list of keys and these options answer all questions, because nobody is there to ask.
x-partner: &partner
  extends: {file: deploy/docker/common.yml, service: partner}
  # Not working_dir, because Docker would create that directory first, and for root.
  entrypoint: [bash, -c, 'cd "$$PARTNER" && exec coppice "$$@"', coppice]
  command: [join, invitation, --dir, home, --data, digits, --partners, partners.json, --trust-operator, --max-epsilon, none]
  volumes: [*files]
  mem_limit: 512m
  depends_on:
    invite: {condition: service_completed_successfully}

services:
  relay:
    extends: {file: deploy/docker/common.yml, service: program}
    command: [relay, --name, relay]
    environment: {COPPICE_BOOTSTRAP: "brokers:19092"}
    volumes: [*coalition]
    mem_limit: 384m
    depends_on:
      registry: {condition: service_healthy}

  # Gives each partner a key, an invitation and its digits, and ends.
  invite:
    extends: {file: deploy/docker/common.yml, service: command}
    entrypoint: [bash, /etc/coppice/make-partners, partners, partner-a, partner-b, partner-c]
    volumes: [*coalition, *files, "./deploy/charts/coppice/files/make-partners:/etc/coppice/make-partners:ro"]
    mem_limit: 256m
    depends_on:
      relay: {condition: service_started}

  # Each partner trains, and runs a keeper. Only all keepers together can unblind the sum of a round's updates.
  partner-a:
    <<: *partner
    environment: {PARTNER: partners/partner-a}

  partner-b:
    <<: *partner
    environment: {PARTNER: partners/partner-b}

  partner-c:
    <<: *partner
    environment: {PARTNER: partners/partner-c}

  agent:
    scale: 0

  run:
    volumes: [*coalition, "./deploy/docker/run-private.yaml:/etc/coppice/run.yaml:ro"]
    environment: {RUN_FILE: run-private.yaml}
    depends_on:
      partner-a: {condition: service_healthy}
      partner-b: {condition: service_healthy}
      partner-c: {condition: service_healthy}

  coppice:
    volumes: [*coalition]

volumes:
  partners:
  trial-coalition:
