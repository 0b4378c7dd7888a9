# docs/kubernetes.md is the guide to these values.

image:
  # In a clone, the image of 'docker compose build'. The chart of a release names the published image.
  repository: localhost/coppice
  tag: ""                 # empty: the chart's version
  pullPolicy: IfNotPresent
  pullSecrets: []         # names of secrets

kafka:
  bootstrap: ""           # your brokers, such as log-kafka-bootstrap:9092. Empty: one broker in the chart
  registry: ""            # the URL of your schema registry. Empty: 'coppice registry'
  topicPrefix: coppice.   # two installations on one Kafka need different ones
  # The name of a secret with the key client.properties, for TLS and passwords. With a user per role, give
  # aggregator, pruningService, relay, page and console their own clientProperties.
  clientProperties: ""

# The broker of the chart. It has no replicas. Clients need the key in the chart's secret, such as coppice-keys.
broker:
  storage: 10Gi
  resources: {requests: {cpu: 250m}, limits: {memory: 1Gi}}

registry:
  resources: {requests: {cpu: 50m}, limits: {memory: 256Mi}}

# Each program takes half of its memory limit or a little more as heap: docs/performance.md#formulas-for-sizing.
aggregator:
  replicas: 1             # null leaves the number to an autoscaler
  resources: {requests: {cpu: 100m}, limits: {memory: 768Mi}}

pruningService:
  testData: ""            # the name of a claim with test data. Empty: none, or the digits in a trial
  testDataPath: ""        # a file or directory in that claim. Empty: all of it
  resources: {requests: {cpu: 100m}, limits: {memory: 640Mi}}

# Lets partners elsewhere take part.
relay:
  host: ""                # its name for partners, such as fl.example.org, switches it on
  port: 8443
  storage: 1Gi            # its key and its partners
  service:
    type: LoadBalancer
    annotations: {}
  resources: {requests: {cpu: 50m}, limits: {memory: 384Mi}}

# Shows the runs in a browser. It needs a token.
page:
  enabled: true
  token: ""               # the name of a secret with the key token. Empty: the chart creates one
  resources: {requests: {cpu: 50m}, limits: {memory: 384Mi}}

# An idle container for your commands: kubectl exec deploy/coppice-console -- coppice run list
console:
  resources: {requests: {cpu: 50m, memory: 32Mi}, limits: {memory: 1Gi}}

# Agents with handwritten digits, and a run for them.
trial:
  agents: 0               # 3 in a private trial, or up to 20 in an open one
  private: true           # each agent is then a partner that runs 'coppice join'
  # A run file, as 'coppice run example' prints it. The chart adds agents.expected.
  run:
    run: digits
    seed: 1
    rounds: 100
    model: {network: lenet5}
    agents: {deadline: 2m}
    training: {local-steps: 20, batch: 20, learning-rate: 0.1}
    pruning: {density: 0.1}
    evaluation: {every: 5}
  agent:
    resources: {requests: {cpu: 50m}, limits: {memory: 352Mi}}
  partner:
    resources: {requests: {cpu: 50m}, limits: {memory: 512Mi}}

# For the Prometheus operator: a PodMonitor, and a PrometheusRule with the alerts of docs/metrics.md.
podMonitor:
  enabled: false
  labels: {}              # those by which your Prometheus selects both

# For all pods.
env: {}                   # such as {COPPICE_LOG_FORMAT: json}; every option of a program has a variable
storageClass: ""          # empty: the cluster's default
serviceAccountName: ""    # an existing account, for a cloud's login to Kafka. Empty: the namespace's default
podAnnotations: {}
podSecurityContext: {runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch}
nodeSelector: {}
tolerations: []
