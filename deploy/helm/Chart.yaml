apiVersion: v2
name: lockstep
description: Keeps a Kafka cluster as an exact standby of another.
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.27.0-0"
keywords: [kafka, replication, disaster-recovery]
