# 3 nodes survive the loss of one, and 5 the loss of two.
replicas: 3

image:
  repository: ghcr.io/kgs-cluster/kgs
  tag: "" # the version of the chart
  digest: "" # sha256:..., to pin the image
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

tls:
  # The Secret with the files of 'kgs tls init': ca.crt, kgs-0.crt, kgs-0.key and so on.
  secret: "" # kgs-tls
  # A Secret of the type kubernetes.io/tls, whose certificate clients get for its names.
  httpSecret: ""

# Each node has its own volume. Kubernetes does not let an upgrade change these values.
volume:
  size: 20Gi
  storageClass: "" # the default class
  accessMode: ReadWriteOncePod # ReadWriteOnce if the class has no CSI driver

# More flags of 'kgs serve', without the dashes. For example:
#   base-url: https://s.example
#   trusted-proxies: [10.0.0.0/8]
# Kubernetes replaces $(POD_NAME) and the other variables of the pod.
# With acme-email, the Service also opens port 80, and the CA must be able to reach it.
settings:
  log-format: json

# Names of Secrets whose entries become environment variables, such as AWS_SECRET_ACCESS_KEY.
envSecrets: []

# More of these, as in a pod. For example, mount the file of the setting geoip.
env: []
volumes: []
volumeMounts: []

service:
  type: ClusterIP
  port: 443
  annotations: {}
  # With the type LoadBalancer or NodePort, Local lets kgs see the addresses of visitors.
  externalTrafficPolicy: ""
  # If no majority comes back after a restart, true lets clients reach the remaining nodes.
  publishNotReadyAddresses: false

# Only the nodes may connect to the cluster port.
networkPolicy: true

# A node uses up to 3/4 of the memory limit. 1Gi keeps two million links in its cache.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# Each node needs a machine of its own. For a trial on fewer machines, set this to false.
separateMachines: true
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
