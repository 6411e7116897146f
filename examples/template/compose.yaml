# Three nodes and PostgreSQL on one machine. The secrets are for development only.
x-node: &node
  build:
    context: .
    additional_contexts:
      akt: ../akt
  depends_on:
    postgres:
      condition: service_healthy
  restart: unless-stopped
  # A node that is killed during its handoff counts as crashed.
  stop_grace_period: 2m

x-environment: &environment
  AKT_SEEDS: node1:7100,node2:7100,node3:7100
  AKT_DEV_SECRET: only for development
  AKT_STORE: postgres://postgres:development@postgres/postgres?sslmode=disable

services:
  node1:
    <<: *node
    environment:
      <<: *environment
      AKT_LISTEN: node1:7100
    ports: ["127.0.0.1:3001:3000"]
    volumes: ["node1:/var/lib/service"]

  node2:
    <<: *node
    environment:
      <<: *environment
      AKT_LISTEN: node2:7100
    ports: ["127.0.0.1:3002:3000"]
    volumes: ["node2:/var/lib/service"]

  node3:
    <<: *node
    environment:
      <<: *environment
      AKT_LISTEN: node3:7100
    ports: ["127.0.0.1:3003:3000"]
    volumes: ["node3:/var/lib/service"]

  postgres:
    image: postgres:17
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD: development
    healthcheck:
      test: ["CMD", "pg_isready", "--host=127.0.0.1", "--username=postgres"]
      interval: 2s
      retries: 30
    volumes: ["postgres:/var/lib/postgresql/data"]

volumes:
  node1:
  node2:
  node3:
  postgres:
