apiVersion: v2
name: samsa
description: A drop-in Kafka broker that finds the bugs in your application. This chart runs a cluster.
type: application
# `npm run release` sets both to the version of package.json.
version: 0.1.0
appVersion: 0.1.0
kubeVersion: '>=1.27.0-0'
keywords: [kafka, kraft, streaming]
