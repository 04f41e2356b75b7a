# A starting point for production. docs/KUBERNETES.md shows how to create its four secrets.
nodes: 3
rackByZone: true

settings:
  auto.create.topics.enable: false
  moldau.protected.topics: __*,_schemas
  moldau.scrub.bytes.per.second: 1048576

storage:
  size: 100Gi
resources:
  requests: {cpu: 2, memory: 4Gi}
serviceAccount:
  create: true

tls:
  secret: kafka-tls
auth:
  secret: kafka-users

registry:
  enabled: true
  replicas: 2
  secret: kafka-registry
  tlsSecret: kafka-registry-tls
