api:
  resources:
    - {name: staff, type: auth-provider-inline-resource, configuration: {users: [{username: ann, password: right}]}}
    - {name: partners, type: auth-provider-inline-resource, configuration: {users: [{username: ann, password: right}]}}
good:
  headers: {Authorization: Basic YW5uOnJpZ2h0}
bad:
  - {headers: {Authorization: Basic YW5uOndyb25n}, reason: Unauthorized}
