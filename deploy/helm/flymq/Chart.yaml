apiVersion: v2
name: flymq
description: A cluster of FlyMQ, a durable broker for Kafka's clients
type: application
version: 0.2.0
appVersion: "0.2.0"
# A node's id is the label apps.kubernetes.io/pod-index, which earlier versions do not set.
kubeVersion: ">=1.28.0-0"
