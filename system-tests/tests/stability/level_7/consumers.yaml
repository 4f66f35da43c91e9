apiVersion: tidegate/v2
kind: Application
metadata: {name: billing}
spec: {description: Sends invoices}
---
apiVersion: gravitee.io/v1alpha1
kind: Subscription
metadata: {name: billing-guarded}
spec: {api: {name: Guarded}, application: {name: billing}, plan: Partners}
