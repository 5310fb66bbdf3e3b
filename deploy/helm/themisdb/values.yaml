# See docs/how-to/kubernetes.md.

# The number of nodes, 3 or more. Change it with `helm upgrade`, never with `kubectl scale`.
replicas: 3

# The job that runs before an upgrade. Turn it off for Argo CD, which also runs it before the first installation.
upgradeHook: true

# The regions of nodes 1, 2, 3 and so on, for placement policies. The list repeats for further nodes.
# An entry such as eu/a also names the datacenter. Each entry needs a storage class in storage.classNames.
regions: []

image:
  # Required: the repository to which you have pushed the image.
  repository: ''
  # Default: the appVersion of the chart.
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

certificates:
  # The name that was given to `themisdb secure --cluster`. Default: the name of the release.
  cluster: ''
  # The Secret with the certificate authority for nodes. Default: <release>-ca.
  caSecret: ''
  # The Secret with the operator certificate that signs membership changes. Default: <release>-admin.
  operatorSecret: ''
  # Additional names at which clients reach the nodes, such as that of a load balancer.
  hosts: []

certManager:
  # If set, cert-manager issues and renews the certificates of the nodes. Example: { name: themisdb, kind: Issuer }.
  issuerRef: {}
  # The most nodes that the cluster can grow to. A change restarts the nodes one by one.
  nodesMax: 18

# Routers hold no data, and forward each request to the best node. Their Service is <release>-router.
routers:
  replicas: 0
  resources:
    requests: { cpu: 500m, memory: 512Mi }
    limits: { memory: 1Gi }

# Settings of the server, with dotted keys; see docs/reference/configuration.md. A change restarts the nodes one by one.
settings:
  # Only used for a new cluster. With more shards than nodes, added nodes take over a part of the data.
  cluster.shards: 6

# Makes a node with an empty volume wait to be added, even if it is one of the first three. Set it before you
# replace a lost volume. A change restarts no node.
join: false

backup:
  # s3://bucket/prefix?region=…, or a folder below /backups.
  target: ''
  # For a folder: a PersistentVolumeClaim with ReadWriteMany, which every node mounts at /backups.
  volumeClaim: ''
  # If `every` is set, as to 30s, a job runs `themisdb backup schedule` after each installation and upgrade.
  every: ''
  fullEvery: 1d
  keep: 7d

# The names of Secrets. The entry `value` of each is the file that the server reads.
secrets:
  backupCredentials: ''
  backupPassphrase: ''
  encryptionKeys: ''
  auditAuthorization: ''

# Added to the pods of the nodes.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

storage:
  # To change it later, see "Enlarge the disks" in the guide.
  size: 50Gi
  # Default: the default storage class. Use SSDs.
  className: ''
  # With `regions`: for each entry, a storage class whose allowedTopologies are that region or zone.
  classNames: {}

resources:
  requests: { cpu: '1', memory: 4Gi }
  limits: { memory: 4Gi }

service:
  type: ClusterIP
  annotations: {}

networkPolicy:
  enabled: true
  # The peers that may reach the client port, as in `ingress.from` of a NetworkPolicy. Default: all.
  clients: []

serviceMonitor:
  enabled: false
  # The Secret whose entry `key` is the API key of a user with the role monitor.
  keySecret: ''
  labels: {}

# Nodes are spread over machines and zones where possible. With `true`, two nodes never share a machine.
requireSeparateMachines: false
nodeSelector: {}
tolerations: []
podAnnotations: {}
clusterDomain: cluster.local
