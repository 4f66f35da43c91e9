apiVersion: gravitee.io/v1alpha1
kind: ApiDefinition
metadata: {name: old}
spec:
  name: Old
  version: "1"
  state: STARTED
  plans:
    - {name: Tokens, security: JWT, securityDefinition: '{"signature": "HMAC_HS256"}'}
  proxy:
    virtual_hosts: [{path: /old}]
    groups:
      - name: default-group
        endpoints: [{name: default, target: "https://backend.example", inherit: true, weight: 1, backup: false, type: http}]
---
apiVersion: gravitee.io/v1alpha1
kind: SharedPolicyGroup
metadata: {name: group}
spec: {}
