# Three nodes and Prometheus on one machine. docs/operate/systemd.md describes a real deployment.
#
#   docker compose up -d                      nodes at 127.0.0.1:7001-7003, Prometheus at :9090,
#                                             the dashboard at http://127.0.0.1:9001/ui/
#   docker compose --profile grafana up -d    also Grafana at :3000
#
# Ports are published on 127.0.0.1 only, because these nodes have neither TLS nor users.
name: apex-kv

x-node: &node
  build: .
  restart: unless-stopped
  # A stop takes up to 5 s, or 23 s at the longest election timeout.
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: ["CMD", "sh", "-c", "kv healthcheck 127.0.0.1:$$APEX_PORT"]
    interval: 5s
    timeout: 5s
    start_period: 30s

x-environment: &environment
  APEX_PEERS: kv1:7001:1,kv2:7002:2,kv3:7003:3
  # Redirects name the published ports. Remove this line if your clients run in containers.
  APEX_ADVERTISE: 127.0.0.1
  # Where the host's browser reaches each node's dashboard.
  APEX_HTTP_URL: "http://127.0.0.1:{port}"
  # To a container, the host is not loopback. Without this, keys, console and logs would be refused.
  APEX_HTTP_ANONYMOUS: anywhere
  # Several groups (docs/concepts/groups.md). Set this before the first start. The quota is that of
  # each.
  # APEX_GROUPS: "12"
  # APEX_QUOTA: 64MiB
  # Only these keys are spread. All others stay in one group, as job queues need.
  # APEX_SPREAD_PREFIXES: "cache:,session:"

services:
  kv1:
    <<: *node
    environment: { <<: *environment, APEX_ID: "1", APEX_PORT: "7001" }
    ports: ["127.0.0.1:7001:7001", "127.0.0.1:9001:9001"]
    volumes: ["kv1:/data"]

  kv2:
    <<: *node
    environment: { <<: *environment, APEX_ID: "2", APEX_PORT: "7002" }
    ports: ["127.0.0.1:7002:7002", "127.0.0.1:9002:9002"]
    volumes: ["kv2:/data"]

  kv3:
    <<: *node
    environment: { <<: *environment, APEX_ID: "3", APEX_PORT: "7003" }
    ports: ["127.0.0.1:7003:7003", "127.0.0.1:9003:9003"]
    volumes: ["kv3:/data"]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./scripts/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/prometheus:/etc/deploy/prometheus:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:12.1.0
    profiles: [grafana]
    restart: unless-stopped
    depends_on: [prometheus]
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/apex-kv.json
    volumes:
      - ./deploy/grafana/datasource.yml:/etc/grafana/provisioning/datasources/apex-kv.yml:ro
      - ./deploy/grafana/provider.yml:/etc/grafana/provisioning/dashboards/apex-kv.yml:ro
      - ./deploy/grafana/dashboard.json:/etc/grafana/dashboards/apex-kv.json:ro

volumes:
  kv1:
  kv2:
  kv3:
  prometheus:
