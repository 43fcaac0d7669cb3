# docs/operate/deployment.md describes this chart.

image:
  # Required. Build the Dockerfile, and push the image to a registry of your own.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of pods. Pod N runs broker N. Change it only with `helm upgrade`, which first moves the replicas off the brokers that leave.
replicas: 3
# The brokers that create the cluster; all others join it. It never changes, and `replicas` is never lower.
founders: 3

tls:
  # secret: certificates of `quire certs`, in the two Secrets below.
  # cert-manager: the chart orders them, and cert-manager renews them.
  # none: neither TLS nor logins. Whoever reaches a pod may do everything.
  source: secret
  # Has ca.crt, and broker-N.crt and broker-N.key for each broker. Default: NAME-brokers.
  brokersSecret: ""
  # Has ca.crt, tls.crt and tls.key of the administrator. Default: NAME-admin.
  adminSecret: ""
  certManager:
    # An issuer of this cluster alone, such as { name: quire, kind: Issuer }. It must provide ca.crt. Default: the chart makes one.
    issuerRef: {}
    duration: 8760h
    # Brokers warn from 30 days before the end.
    renewBefore: 1440h

# The user who may do everything, and as whom the hook and `kubectl exec … quire` log in.
administrator: admin

# Further settings of the brokers, as in quire.yaml: { topics: { retentionMs: 30d } }. A change restarts them one at a time.
# A listener, such as { kafka: { listen: "0.0.0.0:9092" } }, adds its port to the brokers and the services.
# With more `replicas` than any topic has, { balance: { rebuildAfterMs: 30min } } rebuilds the replicas of a pod that stays down on the others.
# For production, set { processes: auto }, and give each pod 1 GiB for every two cores. It then runs one broker for every two cores.
settings: {}
# Further environment variables, in the form of Kubernetes.
env: []

# Kafka's clients outside Kubernetes, through settings.kafka.externalListen and one Service for each broker. {id} stands for its number.
kafkaExternal:
  # The address that clients dial, such as kafka-{id}.example.com:9094, or nodes.example.com:3000{id} with NodePort.
  advertise: ""
  serviceType: LoadBalancer
  # For each Service, such as external-dns.alpha.kubernetes.io/hostname: kafka-{id}.example.com.
  annotations: {}
  # A Secret with tls.crt and tls.key for all these host names. Without it, clients see the brokers' certificates.
  tlsSecret: ""

# The credentials for the bucket that settings.tiering.store and settings.tiering.endpoint name. Set at most one. EKS Pod Identity needs neither.
tiering:
  # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Restart the pods after you change it.
  keysSecret: ""
  # A role that trusts the brokers' service account. The pods get a token for it, which Kubernetes renews.
  roleArn: ""
  tokenAudience: sts.amazonaws.com
# For platforms that give pods a role by an annotation, such as eks.amazonaws.com/role-arn.
serviceAccountAnnotations: {}

# Kubernetes cannot change these for a StatefulSet that exists.
storage:
  size: 50Gi
  # Default: the default class. Choose SSDs, because every acknowledgement waits for fsync.
  className: ""

resources:
  requests: { cpu: 500m, memory: 512Mi }
  limits: { memory: 1Gi }

# required: no two brokers share a node. preferred: they do if there are too few nodes.
antiAffinity: required
# Whether the pods of a node count as one machine, so that the replicas of a partition avoid sharing it.
# With fewer than three nodes, new topics then get fewer replicas. Either way, the cluster warns of replicas that share a node.
nodeIsMachine: false
# The label of nodes that names their rack, such as topology.kubernetes.io/zone. Pods, and the replicas of each partition, are then spread over the racks.
# To read the label, the pods get the right to read nodes.
rackLabel: ""
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 9701
  runAsGroup: 9701
  fsGroup: 9701
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# A Job that runs before each upgrade and rollback. It removes the brokers above `replicas` from the cluster.
hook:
  enabled: true
  # An upgrade is refused unless all replicas are complete within this time. 0 skips the check, for an upgrade that repairs a broker.
  completeWithinSeconds: 120

# Topics, users and other definitions, which a Job applies after each installation and upgrade. See docs/operate/cluster-file.md.
clusterFile:
  # The text of the file: --set-file clusterFile.content=cluster.yaml
  content: ""
  # A Secret whose keys are the variables that passwordEnv names.
  passwordsSecret: ""
  # Deletes the objects that the file's sections do not list, with their data.
  prune: false
  # Accepts changes such as a shorter retention.
  allowLoss: false

metrics:
  # Serves /metrics without a login, including the names of all topics and groups.
  open: false
  # For the Prometheus Operator.
  serviceMonitor: false
  # A Secret whose key `token` has the API token of a user who may describe the cluster.
  tokenSecret: ""
  interval: 10s
  # Makes a PrometheusRule: --set-file metrics.alerts=deploy/alerts.yml
  alerts: ""
  # The labels by which your Prometheus selects both.
  labels: {}

clusterDomain: cluster.local
