name: ""
type: proxi
definitionVersion: 4.0.0
apiVersion: 1.10
tags: ["a,b", a]
listeners:
  - type: http
    paths: [{path: "/a b"}, {path: /x}, {path: x/}, {path: /y, host: "UPPER..case"}]
    entrypoints: [{type: http-proxy}, {type: http-proxy}, {type: webhook}]
  - type: http
    entrypoints: []
  - type: kafka
    host: k
    entrypoints: [{type: native-kafka}]
  - type: quic
endpointGroups:
  - name: "a:b"
    type: http-proxy
    sharedConfiguration: {http: {version: HTTP_9, connectTimeout: -1}, proxy: {enabled: true}}
    endpoints:
      - {name: "a:b", type: mock}
      - {name: e, type: http-proxy, inheritConfiguration: true, configuration: {target: "ftp://user:secret@host/"}}
      - {name: f, type: http-proxy, inheritConfiguration: true, configuration: {}}
  - name: empty
    type: http-proxy
    loadBalancer: {type: best}
resources: [{name: r, type: oauth2, configuration: 5}, {name: r, type: cache}]
properties: [{key: k, value: [1]}, {key: k, value: "2"}]
flows:
  - selectors: [{type: http, path: "/:a"}, {type: http, path: "/b"}, {type: channel}]
    publish: [{policy: p}]
    request: [{policy: "", enabled: maybe}]
  - selectors: [{type: http, path: "/:b/c"}]
plans:
  - {id: p, name: one}
  - {id: p, name: two, security: {type: password}, status: open}
  - {id: "a\nb", name: three, mode: push, security: {type: jwt}, tags: [z]}
responseTemplates: {DEFAULT: {"*/*": {status: 1000}}}
failover: {enabled: true, maxRetries: 1000}
