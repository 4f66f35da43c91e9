apiVersion: tidegate/v2
kind: Api
metadata: {name: Stock}
spec:
  tags: [eu]
  listeners:
    - type: route
      allow: [{cluster: eu, namespaces: [shop, docs]}]
  plans:
    - {name: Partners, security: api-key}
    - {name: Trial, security: api-key, status: published}
---
apiVersion: tidegate/v2
kind: Gateway
metadata: {name: eu.main}
spec:
  tag: eu
  ports:
    - port: 80
      boundPort: HTTP_PORT
      listeners: [{name: web, host: '*.shop.test'}]
    - port: 443
      boundPort: HTTPS_PORT
      protocol: https
      listeners:
        - name: secure
          certificates: [{certificate: CERTIFICATE_PEM, key: KEY_PEM}]
---
apiVersion: tidegate/v2
kind: Route
metadata: {name: eu.shop}
spec:
  tag: eu
  namespace: shop
  parents:
    - {gateway: eu.main, listener: web, hosts: [www.shop.test]}
    - {gateway: eu.main, listener: secure}
  rules:
    - name: stock
      matches: [{path: {prefix: /stock}}]
      api: Stock
      backends: [{upstream: {target: {address: BACKEND}}}]
    - name: pages
      matches: [{path: {prefix: /pages}, method: POST}]
      filters:
        rewrite: {path: {prefix: /site}}
        responseHeaders: {set: [{name: X-Rule, value: pages}]}
      timeouts: {requestMs: 60000}
      retry: {attempts: 2, statuses: [503]}
      backends: [{weight: 2, upstream: {target: {address: BACKEND}}}]
---
apiVersion: tidegate/v2
kind: Route
metadata: {name: eu.docs}
spec:
  tag: eu
  namespace: docs
  rank: {createdMs: 1}
  parents: [{gateway: eu.main, listener: web, hosts: [old.shop.test]}]
  rules:
    - matches: [{path: {prefix: /docs}}]
      filters: {redirect: {host: docs.test}}
---
# The data migration removes `suspended`.
apiVersion: tidegate/v2
kind: Route
metadata: {name: eu.suspended}
spec:
  tag: eu
  namespace: shop
  rank: {createdMs: 2}
  parents: [{gateway: eu.main, listener: web, hosts: [old.shop.test]}]
  rules:
    - api: Stock
      suspended: true
      backends: [{upstream: {target: {address: BACKEND}}}]
---
# The recording deletes this route.
apiVersion: tidegate/v2
kind: Route
metadata: {name: eu.deleted}
spec:
  tag: eu
  namespace: shop
  parents: [{gateway: eu.main, listener: web, hosts: [www.shop.test]}]
  rules:
    - matches: [{path: {prefix: /deleted}}]
      api: Stock
      backends: [{upstream: {target: {address: BACKEND}}}]
