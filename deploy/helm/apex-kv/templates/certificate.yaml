{{- with .Values.tls.certManager.issuerRef -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "apex-kv.metadata" (list $ "" "apex-kv") | nindent 2 }}
spec:
  secretName: {{ include "apex-kv.tlsSecret" $ }}
  issuerRef: {{- toYaml . | nindent 4 }}
  commonName: {{ include "apex-kv.name" $ }}
  dnsNames: {{ include "apex-kv.hosts" $ }}
  {{- /* An issuer may serve several clusters, whose nodes must not pass for each other's peers. */}}
  {{- $cluster := printf "%s.%s" (include "apex-kv.name" $) $.Release.Namespace }}
  {{- if gt (len $cluster) 48 }}{{ $cluster = sha256sum $cluster | trunc 48 }}{{ end }}
  uris: ["apex-kv://{{ $cluster }}/node/*"]
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
{{- end }}
