# Datadog's agent reads the journal of a node with APEX_LOG_FORMAT=datadog. Install this file as
# conf.d/journald.d/conf.yaml. The agent needs `logs_enabled: true` and the group systemd-journal.
logs:
  - type: journald
    include_units: [apex-kv.service]
