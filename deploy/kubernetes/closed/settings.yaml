# Makes the pods of ../apex-kv.yaml require TLS and a login. docs/operate/kubernetes.md creates the
# secrets.
# A pod reads this when it starts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: apex-kv
  labels:
    app.kubernetes.io/name: apex-kv
data:
  APEX_TLS: require
  APEX_TLS_CERT: /etc/apex-kv/tls.crt
  APEX_TLS_KEY: /etc/apex-kv/tls.key
  APEX_TLS_CA: /etc/apex-kv/ca.crt
  # In a running cluster without users, this locks every program out at once.
  APEX_ADMIN_PASSWORD_FILE: /etc/apex-kv/admin.password
