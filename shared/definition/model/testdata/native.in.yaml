apiVersion: tidegate/v1
kind: Api
metadata:
  name: Orders
  id: orders
  etag: "42"
  labels: {team: shop}
spec:
  type: proxy
  apiVersion: "1"
  state: started
  listeners:
    - type: http
      paths: [{path: /orders}]
      entrypoints: [{type: http-proxy}]
  endpointGroups:
    - name: default
      type: http-proxy
      endpoints:
        - {name: one, type: http-proxy, configuration: {target: "http://127.0.0.1:9"}}
  plans:
    - {id: free, name: Free, status: published, security: {type: key-less}}
---
apiVersion: tidegate/v1
kind: Application
metadata: {name: Shop, id: shop}
spec:
  description: Buys things.
  clientId: shop-client
---
apiVersion: tidegate/v1
kind: Dictionary
metadata: {name: words}
