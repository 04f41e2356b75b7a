# docs/KUBERNETES.md describes these values, and values.schema.json refuses all others.

# Required, as REPOSITORY:TAG. moldau is in no public registry, so build the image and push it to yours.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The nodes that are both brokers and controllers: 1, 3 or 5. Their number can grow, but not shrink.
nodes: 3
# Further nodes that are only brokers.
brokers: 0
# Spreads the nodes over the zones, and makes each node's zone its rack. It needs Kubernetes 1.35.
rackByZone: false
# By default, it is derived from the namespace and the release's name.
clusterId: ""
clusterDomain: cluster.local

# Broker settings, such as log.retention.hours: 24
settings: {}
# Broker settings from secrets, such as delegation.token.secret.key: {secret: kafka-tokens, key: key}
secretSettings: {}

storage:
  size: 10Gi
  className: ""

tls:
  # A secret with tls.crt, tls.key and ca.crt.
  secret: ""
  # Trusts the image's certificate authorities, for secrets without ca.crt.
  systemCa: false

auth:
  # A secret with a password under the key admin, and one under the name of each user.
  secret: ""
  users: []

external:
  # None, NodePort or LoadBalancer.
  type: None
  # The name at which clients reach each node. With NodePort, one name can serve for all.
  hosts: []
  firstNodePort: 30092
  sourceRanges: []
  annotations: {}
  allowAnonymous: false

# Only the release's namespace and these reach a port without a login. With policies of your own, add enabled: false.
networkPolicy:
  namespaces: []
  metricsNamespaces: []

console:
  enabled: false
  # A secret whose key console.toml has the console's users, or its single sign-on.
  secret: ""
  noLogin: false
  readOnly: false
  url: ""
  kafkaUser: admin
  resources:
    requests: {cpu: 50m, memory: 64Mi}

registry:
  enabled: false
  # A secret with the accounts under the key registry.toml, and the console's password under the key console.
  secret: ""
  noLogin: false
  # A secret with tls.crt, tls.key and ca.crt.
  tlsSecret: ""
  replicas: 1
  allowedHosts: []
  kafkaUser: admin
  resources:
    requests: {cpu: 50m, memory: 64Mi}

# How long a node may take before it answers its first probe.
startSeconds: 1800
# How long a node that is told to stop waits until the others can do without it.
stopWaitSeconds: 120

resources:
  requests: {cpu: 250m, memory: 512Mi}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
nodeSelector: {}
tolerations: []
# By default, the nodes prefer different machines.
affinity: {}
podLabels: {}
priorityClassName: ""

# The rest applies only to the nodes.
topologySpreadConstraints: []
serviceAccount:
  create: false
  name: ""
  annotations: {}
env: []
envFrom: []
volumes: []
volumeMounts: []
