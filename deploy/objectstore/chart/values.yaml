# 1 or 3. It cannot be changed after the installation.
nodes: 3

# Build it with deploy/objectstore/Dockerfile, and push it where the cluster can pull it.
image: kontiki-objectstore
imagePullSecrets: []

# The names of secrets that you create before the installation.
secrets:
  # KONTIKI_ACCESS_KEY and KONTIKI_SECRET_KEY, the administrator's access key.
  accessKey: objectstore-key
  # ca.crt, tls.crt and tls.key: a certificate for server and client use that names NAME-0.NAME,
  # NAME-1.NAME and NAME-2.NAME, where NAME is the release's. A single node does not use it.
  tls: objectstore-tls
  # Optional: KONTIKI_MASTER_KEY, for encryption at rest. Keep a copy outside of the cluster.
  masterKey: ""

# Lets three nodes talk without TLS. Every pod that reaches them then has full control of the store.
insecure: false

# Buckets that are created if they are missing.
buckets: []

# Further flags of `kontiki-objectstore start`, and the variables and files that they need.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The volume of each node.
storage:
  size: 100Gi
  # Empty for the cluster's default.
  className: ""

# The service NAME-s3.
service:
  type: ClusterIP
  port: 9878

resources:
  requests: { cpu: "1", memory: 512Mi }
  limits: { memory: 2Gi }

nodeSelector: {}
tolerations: []
podAnnotations: {}

# Replaces the release's name as NAME. Set it if this chart is a part of another.
fullnameOverride: ""
