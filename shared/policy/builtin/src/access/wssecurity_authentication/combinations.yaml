api:
  resources:
    - {name: users, type: auth-provider-inline-resource, configuration: {users: [{username: ann, password: right}]}}
good:
  headers: {Content-Type: text/xml}
  body: '<Envelope xmlns="http://schemas.xmlsoap.org/soap/envelope/"><Header><Security xmlns="http://docs.oasis-open.org/wss/2004/01/oasis-200401-wss-wssecurity-secext-1.0.xsd"><UsernameToken><Username>ann</Username><Password>right</Password></UsernameToken></Security></Header><Body/></Envelope>'
bad:
  - body: '<Envelope xmlns="http://schemas.xmlsoap.org/soap/envelope/"><Header><Security xmlns="http://docs.oasis-open.org/wss/2004/01/oasis-200401-wss-wssecurity-secext-1.0.xsd"><UsernameToken><Username>ann</Username><Password>wrong</Password></UsernameToken></Security></Header><Body/></Envelope>'
    reason: WSSECURITY_AUTH_UNAUTHORIZED
