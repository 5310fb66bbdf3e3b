apiVersion: v2
name: themisdb
description: A replicated ThemisDB cluster with TLS
type: application
version: 0.2.0
appVersion: 0.2.0
# The pods are numbered from 1, like the nodes, which needs `spec.ordinals` of StatefulSet.
kubeVersion: '>=1.27.0-0'
