apiVersion: v2
name: coordd
description: A replicated coordination server that speaks the Redis protocol
type: application
version: 0.10.0-dev
appVersion: 0.10.0-dev
