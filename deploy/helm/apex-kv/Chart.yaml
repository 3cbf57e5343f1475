apiVersion: v2
name: apex-kv
description: A strongly consistent key-value store that speaks the protocols of Redis and etcd
type: application
version: 0.9.0
kubeVersion: ">=1.31.0-0"
