# What operations.toml names by ID.
apiVersion: tidegate/v1
kind: Category
metadata: {name: Shops, id: contract-category}
spec: {}
---
apiVersion: tidegate/v1
kind: Page
metadata: {name: guide, id: contract-api-page}
spec: {api: Echo, type: markdown}
---
apiVersion: tidegate/v1
kind: Page
metadata: {name: welcome, id: contract-portal-page}
spec: {type: markdown}
---
apiVersion: tidegate/v1
kind: SharedPolicyGroup
metadata: {name: Steps, id: contract-group}
spec: {apiType: proxy, phase: request, steps: []}
