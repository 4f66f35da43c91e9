apiVersion: tidegate/v2
kind: Route
metadata: {name: eu.blog}
spec:
  tag: eu
  namespace: blog
  parents: [{gateway: eu.main, listener: web, hosts: [www.shop.test]}]
  rules:
    - matches: [{path: {exact: /stock/7}}, {path: {regex: '/posts/\d+'}}]
      filters: {redirect: {host: blog.test, status: 301}}
    - matches: [{path: {prefix: /drafts}}]
      api: Stock
      filters: {redirect: {host: blog.test}}
