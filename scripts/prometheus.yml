# Prometheus for the nodes of docker-compose.yml. For other nodes, change the targets to their
# HTTP ports (client port + 2000).
global:
  scrape_interval: 5s
  evaluation_interval: 5s

# Relative to this file. docker-compose.yml mounts the rules so that the path holds there too.
rule_files:
  - ../deploy/prometheus/alerts.yml

scrape_configs:
  # The alert rules expect one job for each cluster, with a name that starts with apex-kv.
  - job_name: apex-kv
    static_configs:
      - targets: ["kv1:9001", "kv2:9002", "kv3:9003"]
