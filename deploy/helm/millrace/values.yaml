# Number of nodes (pods): 3 or 5, or 1 for evaluation. This is not the replication factor, which is settings.replicas (default: 3).
# To tolerate two node failures, set both to 5. Change this value with helm, not with kubectl scale, and read
# docs/run/kubernetes.md before you scale down.
replicas: 3

image:
  repository: millrace
  tag: "" # empty: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The client password and the nodes' shared secret. If empty, they are generated on install and preserved across upgrades.
# Quote them, or use --set-string: the chart rejects what Helm reads as a number or a boolean.
password: ""
clusterSecret: ""
clusterSecretAlternate: "" # only while you rotate clusterSecret; the key cluster-secret-alternate of an existingSecret
# Name of an existing Secret with the keys password and cluster-secret, to use instead of the values above.
existingSecret: ""

# Name of an existing Secret that enables read tokens. It has the key http-token-key, and during a rotation http-token-key-alternate.
tokenSecret: ""

# The Redis Sentinel protocol on port 26379; see docs/run/kubernetes.md.
sentinel:
  enabled: false
  name: mymaster
  password: "" # empty: generated. With existingSecret, its key sentinel-password is used instead

# Millrace settings; see docs/reference/settings.md. partitions and databases take effect only in a new cluster.
settings:
  partitions: 3

# Above 75% of its memory limit, a node rejects commands that need more memory. Without a CPU limit, it uses all cores.
resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 1Gi

storage:
  size: 20Gi # 1.1 x the cold entries + 4 x the data in memory + 1Gi
  className: "" # empty: the default class
  generation: 1 # each restore needs a higher number, which selects a new set of volumes

# Disaster recovery; see docs/run/kubernetes.md. While it is enabled, a pod that fills the first new volume replaces the nodes.
restore:
  enabled: false
  claims: [] # PVCs to mount read-only at /old/NAME. Without from, these are the surviving volumes to recover
  from: "" # a backup or an archive: an s3:// address, a path below /old, or - for standard input
  args: [] # further flags, such as --at=14:32:10 or --backup-key-file=/secret/key
  secret: "" # a Secret whose keys become environment variables, such as AWS_ACCESS_KEY_ID, and files in /secret

service:
  type: ClusterIP
  annotations: {}

podAnnotations: {}
nodeSelector: {}
tolerations: []
# Empty: prefer a separate machine for each pod.
affinity: {}
