# A local three-node cluster with Prometheus and Grafana:
#
#   export MILLRACE_REQUIREPASS=a-long-random-text
#   docker compose -f deploy/compose.yaml up
#
# Clients connect to 127.0.0.1:6379, 6380 or 6381 with that password. It is also the cluster secret, unless MILLRACE_CLUSTER_SECRET is
# set. The console and the API are at http://127.0.0.1:8379, Grafana at http://127.0.0.1:3000.
#
# Containers on the same network can use n1:26379, n2:26379 and n3:26379 as Sentinels for mymaster, with the same password or with
# MILLRACE_SENTINEL_PASSWORD. The port is not published, because the host cannot resolve the nodes' names.
x-node: &node
  image: millrace
  pull_policy: never # n1 builds it for all nodes, because parallel builds of one tag collide
  restart: unless-stopped
  stop_grace_period: 1m

x-settings: &settings
  MILLRACE_REQUIREPASS: ${MILLRACE_REQUIREPASS:?set it to the password for clients}
  MILLRACE_CLUSTER_SECRET: ${MILLRACE_CLUSTER_SECRET:-${MILLRACE_REQUIREPASS}}
  MILLRACE_CLUSTER_ADDR: ":7379"
  MILLRACE_JOIN: n1:7379,n2:7379,n3:7379
  MILLRACE_PARTITIONS: "3"
  MILLRACE_SENTINEL_ADDR: ":26379"
  MILLRACE_SENTINEL_PASSWORD: ${MILLRACE_SENTINEL_PASSWORD:-${MILLRACE_REQUIREPASS}}

services:
  n1:
    <<: *node
    build:
      context: ..
      dockerfile: deploy/image/Dockerfile
    environment: {<<: *settings, MILLRACE_CLUSTER_ADVERTISE: "n1:7379"}
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:8379:8379"]
    volumes: [n1:/data]
  n2:
    <<: *node
    environment: {<<: *settings, MILLRACE_CLUSTER_ADVERTISE: "n2:7379"}
    ports: ["127.0.0.1:6380:6379", "127.0.0.1:8380:8379"]
    volumes: [n2:/data]
  n3:
    <<: *node
    environment: {<<: *settings, MILLRACE_CLUSTER_ADVERTISE: "n3:7379"}
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:8381:8379"]
    volumes: [n3:/data]

  prometheus:
    image: prom/prometheus
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    configs:
      - {source: prometheus, target: /etc/prometheus/prometheus.yml}
    volumes:
      - ./prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana
    restart: unless-stopped
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /dashboards/millrace.json
    configs:
      - {source: datasources, target: /etc/grafana/provisioning/datasources/prometheus.yml}
      - {source: dashboards, target: /etc/grafana/provisioning/dashboards/millrace.yml}
    volumes:
      - ./grafana/millrace.json:/dashboards/millrace.json:ro

volumes: {n1: , n2: , n3: , prometheus: }

configs:
  prometheus:
    content: |
      global: {scrape_interval: 10s}
      rule_files: [alerts.yml]
      scrape_configs:
        - job_name: millrace
          basic_auth: {username: default, password: "${MILLRACE_REQUIREPASS}"}
          static_configs:
            - targets: ["n1:8379", "n2:8379", "n3:8379"]
  datasources:
    content: |
      apiVersion: 1
      datasources:
        - {name: Prometheus, type: prometheus, url: "http://prometheus:9090", isDefault: true}
  dashboards:
    content: |
      apiVersion: 1
      providers:
        - {name: Millrace, type: file, options: {path: /dashboards}}
