apiVersion: tidegate/v2
kind: Group
metadata: {name: contractors}
spec: {requiresMapping: true, keepsMembers: true}
---
apiVersion: tidegate/v2
kind: Environment
metadata: {name: migrated}
spec: {}
---
apiVersion: tidegate/v2
kind: Environment
metadata: {name: restricted}
spec:
  restrictedTags: {dmz: [payments]}
---
apiVersion: tidegate/v2
kind: Role
metadata: {name: ROUTER}
spec:
  scope: ENVIRONMENT
  tags: [eu]
  permissions: {GATEWAY: CRUD}
---
apiVersion: tidegate/v2
kind: Alert
metadata: {name: rejections}
spec:
  # Its state would depend on the edges.
  enabled: false
  api: Stream
  condition: {type: KAFKA_REJECTION_RATE, above: 50}
