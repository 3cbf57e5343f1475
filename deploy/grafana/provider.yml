apiVersion: 1
providers:
  - name: APEX-KV
    type: file
    options:
      path: /etc/grafana/dashboards
