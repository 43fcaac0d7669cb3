apiVersion: v2
name: quire
description: A cluster of Quire, the replicated message broker
type: application
version: 0.6.0
appVersion: 0.6.0
# Pods are numbered from 1 and carry their number as a label.
kubeVersion: ">=1.28.0-0"
