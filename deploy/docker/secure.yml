# Adds to docker-compose.yml: TLS everywhere, a user for every role and agent, and the rights in deploy/docker/acls.txt.
#
#   deploy/docker/make-secrets
#   docker compose -f docker-compose.yml -f deploy/docker/secure.yml up
#
# Clients use SASL_SSL with SCRAM-SHA-512. Brokers, controllers and the administrator use certificates on separate listeners.
# Its run is open. It has its own relay, so it cannot be combined with private.yml or relay.yml.

x-users: &users
  access: {condition: service_completed_successfully}

services:
  kafka:
    environment:
      KAFKA_LISTENERS: CLIENTS://:19092,HOST://:9092,BROKER://:19093,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://kafka:19092,HOST://127.0.0.1:${COPPICE_KAFKA_PORT:-9092},BROKER://kafka:19093
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CLIENTS:SASL_SSL,HOST:SASL_SSL,BROKER:SSL,CONTROLLER:SSL
      KAFKA_INTER_BROKER_LISTENER_NAME: BROKER
      KAFKA_LISTENER_NAME_BROKER_SSL_CLIENT_AUTH: required
      KAFKA_LISTENER_NAME_CONTROLLER_SSL_CLIENT_AUTH: required
      KAFKA_SSL_KEYSTORE_TYPE: PEM
      KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/broker.pem
      KAFKA_SSL_TRUSTSTORE_TYPE: PEM
      KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/ca.pem
      KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512
      KAFKA_LISTENER_NAME_CLIENTS_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
      KAFKA_LISTENER_NAME_HOST_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
      KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
      KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND: "false"
      KAFKA_SUPER_USERS: User:CN=kafka;User:CN=admin
    volumes: ["./deploy/docker/secrets/broker:/etc/kafka/secrets:ro"]

  # Creates users and rights, and ends.
  access:
    extends: {file: deploy/docker/common.yml, service: command}
    restart: on-failure:5 # 'up' waits for it, and must learn of a failure
    mem_limit: 512m
    command: [acls, apply, --file, /etc/coppice/acls.txt, --users, /etc/coppice/users.txt, --agents, "${COPPICE_PARTITION_COUNT:-20}"]
    environment:
      COPPICE_BOOTSTRAP: kafka:19093
      COPPICE_COMMAND_CONFIG: /etc/coppice/client.properties
    volumes:
      - ./deploy/docker/acls.txt:/etc/coppice/acls.txt:ro
      - ./deploy/docker/secrets/admin/users.txt:/etc/coppice/users.txt:ro
      - ./deploy/docker/secrets/admin/client.properties:/etc/coppice/client.properties:ro
    depends_on:
      kafka: {condition: service_healthy}

  registry:
    depends_on: *users
    environment:
      QUARKUS_CONFIG_LOCATIONS: /etc/coppice/application.properties
    volumes:
      # If Docker misses this file, run deploy/docker/make-secrets again.
      - {type: bind, source: ./deploy/docker/secrets/registry/application.properties, target: /etc/coppice/application.properties, read_only: true, bind: {create_host_path: false}}

  aggregator:
    depends_on: *users
    environment:
      COPPICE_COMMAND_CONFIG: /etc/coppice/client.properties
    volumes: ["./deploy/docker/secrets/aggregator/client.properties:/etc/coppice/client.properties:ro"]

  pruning-service:
    depends_on: *users
    environment:
      COPPICE_COMMAND_CONFIG: /etc/coppice/client.properties
    volumes: ["./deploy/docker/secrets/pruning/client.properties:/etc/coppice/client.properties:ro"]

  # A replica uses the password and the signing key of its slot. A real device has only its own.
  agent:
    depends_on: *users
    environment:
      COPPICE_COMMAND_CONFIG: /etc/coppice/agents/{agent}.properties
      COPPICE_AGENT_KEY_FILE: /etc/coppice/agents/{agent}.pem
    volumes: ["./deploy/docker/secrets/agents:/etc/coppice/agents:ro"]

  run:
    depends_on: *users
    environment:
      COPPICE_COMMAND_CONFIG: /etc/coppice/client.properties
      RUN_FILE: run-secure.yaml
    volumes:
      - ./deploy/docker/run-secure.yaml:/etc/coppice/run.yaml:ro
      - ./deploy/docker/secrets/operator/trusted-keys.txt:/etc/coppice/trusted-keys.txt:ro
      - ./deploy/docker/secrets/operator/client.properties:/etc/coppice/client.properties:ro

  # As in relay.yml.
  relay:
    extends: {file: deploy/docker/common.yml, service: serves-partners}
    user: &operator ${COPPICE_USER:-10001}
    depends_on:
      registry: {condition: service_healthy}
    environment:
      COPPICE_COMMAND_CONFIG: /etc/coppice/client.properties
    volumes:
      - &coalition ${COPPICE_USER:+./}coalition:/var/lib/coppice/coalition
      - ./deploy/docker/secrets/relay/client.properties:/etc/coppice/client.properties:ro

  page:
    extends: {file: deploy/docker/common.yml, service: needs-token}
    depends_on: *users
    environment:
      COPPICE_COMMAND_CONFIG: /etc/coppice/client.properties
    volumes: ["./deploy/docker/secrets/auditor/client.properties:/etc/coppice/client.properties:ro"]

  coppice:
    environment:
      COPPICE_COMMAND_CONFIG: /etc/coppice/client.properties
    user: *operator
    volumes: [*coalition, "./deploy/docker/secrets/operator/client.properties:/etc/coppice/client.properties:ro"]

volumes:
  coalition:
