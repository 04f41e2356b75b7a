apiVersion: v2
name: moldau
description: A Kafka cluster of moldau nodes, with an optional web console and schema registry
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.27.0-0"
