# Pods 0 to 2 vote. Further ones are observers. Drain a node before you lower this.
replicas: 3

image:
  repository: flymq
  # The chart's appVersion if empty.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# A Secret with the keys cluster-secret and admin-password. If empty, the chart makes one.
existingSecret: ""
# A Secret of the type kubernetes.io/tls. With one, clients connect with SASL_SSL instead of SASL_PLAINTEXT,
# and to the schema registry with https.
tlsSecret: ""

# The bucket of tiered storage. Further keys go into config.tiering.
tiering:
  # s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX or file:///FOLDER.
  url: ""
  # Instead of url: short for s3://BUCKET/flymq.
  bucket: ""
  # The region for AWS, or the endpoint of another store.
  region: ""
  endpoint: ""
  # The storage account at Azure.
  account: ""
  # A Secret with the keys access-key-id and secret-access-key. For Azure it has account-key or sas-token.
  existingSecret: ""
  # True takes the role of the pod or its machine instead, at AWS.
  platformCredentials: false
  # For a folder: a claim that all pods can write to, with the file flymq-bucket in it. It is mounted at the folder.
  existingClaim: ""

# With annotations, such as eks.amazonaws.com/role-arn, the nodes get a ServiceAccount of their own.
serviceAccount:
  annotations: {}

# Any keys of flymq.json. They beat the chart's own.
config: {}
extraEnv: []

storage:
  size: 20Gi
  # The default class if empty.
  className: ""

resources:
  requests:
    cpu: "1"
    memory: 2Gi
  limits:
    memory: 2Gi

# required: each pod has a machine of its own. preferred: they may share one, for a trial.
antiAffinity: required
nodeSelector: {}
tolerations: []
podAnnotations: {}
clusterDomain: cluster.local

# Set an id to null to leave it to the platform, as OpenShift demands. Any other field of a pod's securityContext may be added.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001

# After each upgrade a job restarts the outdated pods, each when the cluster can spare it. Without it Kubernetes
# restarts them, also while another is down. False also turns off the check that a lower "replicas" stops only drained pods.
roll:
  enabled: true

# After the loss of two voters: the number of the third. No pod runs until this is -1 again. See docs/kubernetes.md.
recover:
  node: -1
  # False only reports what may be missing.
  confirm: false

# These two need the Prometheus Operator. The labels are those by which your Prometheus selects them.
serviceMonitor:
  enabled: false
  labels: {}
alerts:
  enabled: false
  labels: {}
  # Where you serve docs/runbooks.md.
  runbooksUrl: ""

# A ConfigMap for the sidecar of Grafana's chart.
dashboard:
  enabled: false
  labels:
    grafana_dashboard: "1"
