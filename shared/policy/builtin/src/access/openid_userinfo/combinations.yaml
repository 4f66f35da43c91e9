api:
  resources:
    - name: identity
      type: oauth2
      configuration: {authorizationServerUrl: "http://service", clientId: edge, clientSecret: example}
service:
  Bearer right: {sub: ann}
good:
  headers: {Authorization: Bearer right}
bad:
  - {headers: {Authorization: Bearer wrong}, reason: Invalid OAuth access token}
