api:
  resources:
    - name: am
      type: oauth2
      configuration: {authorizationServerUrl: "http://service", clientId: edge, clientSecret: example}
    - {name: tokens, type: cache, configuration: {}}
service:
  reader: {active: true, client_id: till, sub: ann, scope: "orders:read"}
  writer: {active: true, client_id: till, sub: ann, scope: "orders:write"}
good:
  headers: {Authorization: Bearer reader}
bad:
  - {headers: {Authorization: Bearer writer}, reason: OAUTH2_INSUFFICIENT_SCOPE}
