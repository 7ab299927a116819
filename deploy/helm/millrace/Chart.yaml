apiVersion: v2
name: millrace
description: A durable stream server that speaks the Redis protocol
type: application
version: 0.10.0
appVersion: 0.10.0
home: https://github.com/millrace-io/millrace
kubeVersion: ">=1.30.0-0"
