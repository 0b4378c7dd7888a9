# Combines deploy/docker/three-brokers.yml and deploy/docker/secure.yml:
# secures the listeners of the second and third broker. Use it as the last file:
#
#   deploy/docker/make-secrets
#   docker compose -f docker-compose.yml -f deploy/docker/three-brokers.yml \
#     -f deploy/docker/secure.yml -f deploy/docker/secure-three-brokers.yml up

x-secured: &secured
  KAFKA_LISTENERS: CLIENTS://:19092,HOST://:9092,BROKER://:19093,CONTROLLER://:9093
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

services:
  kafka-2:
    environment:
      <<: *secured
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://kafka-2:19092,HOST://127.0.0.1:${COPPICE_KAFKA_2_PORT:-9192},BROKER://kafka-2:19093
    volumes: ["./deploy/docker/secrets/broker:/etc/kafka/secrets:ro"]

  kafka-3:
    environment:
      <<: *secured
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://kafka-3:19092,HOST://127.0.0.1:${COPPICE_KAFKA_3_PORT:-9292},BROKER://kafka-3:19093
    volumes: ["./deploy/docker/secrets/broker:/etc/kafka/secrets:ro"]

  relay:
    environment:
      COPPICE_BOOTSTRAP: kafka:19092,kafka-2:19092,kafka-3:19092

  access:
    environment:
      COPPICE_BOOTSTRAP: kafka:19093,kafka-2:19093,kafka-3:19093
    depends_on:
      kafka-2: {condition: service_healthy}
      kafka-3: {condition: service_healthy}
