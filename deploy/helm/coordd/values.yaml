image:
  # Build deploy/Dockerfile and push it to your registry.
  repository: coordd
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Nodes. More than 9 need replicasPerGroup and selfRepair.
replicaCount: 3
# Lets the pods read that number from their StatefulSet, so that they leave the cluster when it is lowered.
rbac: true
# Raft groups at bootstrap. Update it after "coordd cluster reshard": above 1, it opens the cluster port.
groups: 1
# Nodes that hold each group, 0 for all. Once set, change it with "coordd cluster replicas".
replicasPerGroup: 0
# A pod label whose value is the pod's zone, such as topology.kubernetes.io/zone.
zoneLabel: ""
# Lets a pod that lost its volume, or starts on that of a removed member, rejoin while the others have a quorum.
selfRepair: true
# How long a deleted pod keeps running while another is down and the quorum needs it.
terminationGracePeriodSeconds: 3600
clusterDomain: cluster.local
# Makes the Service look like one standalone Redis: every pod calls itself a master, and hides Redis Cluster.
# Set it for clients that refuse a replica, such as Valkey GLIDE. The Service uses only pods that pass /readyz.
oneAddress: false
# Opens port 26379, which answers only as a Redis Sentinel, for clients that check that, such as StackExchange.Redis.
sentinel: false

auth:
  # A Secret with the keys "password" and "cluster-secret". If empty, the chart generates one.
  # Set it if you deploy the output of "helm template", which would generate new values each time.
  existingSecret: ""
  # Client password for the generated Secret; random if empty. A change restarts the pods.
  password: ""

tls:
  # A kubernetes.io/tls Secret. If set, the client and HTTP ports serve only TLS.
  existingSecret: ""

persistence:
  size: 8Gi
  storageClass: ""

backup:
  # A ReadWriteMany claim. If set, scheduled backups go there.
  existingClaim: ""
  interval: 1h
  keep: 24

# Answers DNS queries for pools on the Service's port 53, over UDP and TCP and without authentication.
dns:
  enabled: false
  prefix: "svc:"

# Creates a PodMonitor for the Prometheus Operator.
podMonitor:
  enabled: false
  labels: {}
  tlsConfig: {}

# Further settings, such as --maxmemory=1gb.
extraArgs: []

resources:
  requests:
    cpu: 250m
    memory: 256Mi
podAnnotations: {}
nodeSelector: {}
tolerations: []
# If empty, pods prefer different machines and zones.
affinity: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
