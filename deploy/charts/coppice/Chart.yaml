apiVersion: v2
name: coppice
description: Federated learning on a Kafka log, with a model that is pruned while it trains.
version: 0.1.0-SNAPSHOT
appVersion: 0.1.0-SNAPSHOT
kubeVersion: ">=1.28.0-0" # agents read the label apps.kubernetes.io/pod-index
keywords: [federated-learning, kafka]
annotations:
  licenses: Apache-2.0
