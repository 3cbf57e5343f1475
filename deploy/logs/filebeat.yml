# Filebeat reads the journal of a node with APEX_LOG_FORMAT=ecs, for Elasticsearch.
filebeat.inputs:
  - type: journald
    id: apex-kv
    include_matches.match: [_SYSTEMD_UNIT=apex-kv.service]
processors:
  - decode_json_fields: { fields: [message], target: "", overwrite_keys: true, expand_keys: true }
