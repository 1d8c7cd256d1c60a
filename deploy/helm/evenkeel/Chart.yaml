apiVersion: v2
name: evenkeel
description: The control plane of sharded stream brokers and services, as a Raft quorum with TLS and tokens
type: application
version: 0.13.0
appVersion: 0.13.0
kubeVersion: '>=1.27.0-0'
keywords: [sharding, rebalancing, raft]
