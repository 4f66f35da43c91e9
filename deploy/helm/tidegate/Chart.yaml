apiVersion: v2
name: tidegate
description: The control plane and the edges of the Tidegate API gateway, together or in separate clusters
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
