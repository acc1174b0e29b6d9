# Three nodes without TLS or authentication, for development: docker compose -f packaging/compose.yml up --build
# Clients on the host use localhost:19092,localhost:29092,localhost:39092, and those in this network kafka1:9092 and so on.

x-node: &node
  build:
    context: ..
    dockerfile: packaging/Dockerfile
  restart: unless-stopped

x-environment: &environment
  CLUSTER_ID: development
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9093,2@kafka2:9093,3@kafka3:9093
  KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093,HOST://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT

services:
  kafka1:
    <<: *node
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka1:9092,HOST://localhost:19092
    ports: ["127.0.0.1:19092:9094"]
    volumes: ["kafka1:/var/lib/fencepost"]
  kafka2:
    <<: *node
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka2:9092,HOST://localhost:29092
    ports: ["127.0.0.1:29092:9094"]
    volumes: ["kafka2:/var/lib/fencepost"]
  kafka3:
    <<: *node
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka3:9092,HOST://localhost:39092
    ports: ["127.0.0.1:39092:9094"]
    volumes: ["kafka3:/var/lib/fencepost"]

volumes:
  kafka1:
  kafka2:
  kafka3:
