# Each condition fails to evaluate without its header. In tidegate/v2 the request then fails.
apiVersion: tidegate/v2
kind: Organization
metadata: {name: Acme}
spec:
  flows:
    - selectors: [{type: condition, condition: "{#request.contextPath.startsWith('/guarded')}"}]
      request:
        - policy: policy-interrupt
          condition: "{#request.headers['X-Organization'][0] != 'staff'}"
          configuration: {statusCode: 403}
---
apiVersion: tidegate/v2
kind: SharedPolicyGroup
metadata: {name: Guard}
spec:
  crossId: guard
  apiType: proxy
  phase: request
  steps:
    - policy: policy-interrupt
      condition: "{#request.headers['X-Group'][0] != 'staff'}"
      configuration: {statusCode: 403}
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: Guarded}
spec:
  tags: [eu]
  path: /guarded
  target: http://CALLBACK/guarded
  deprecation: {date: '2027-01-01'}
  plans:
    - {name: Open, security: key-less, paths: [/], rateLimit: 1000/minute}
    - {name: Partners, security: api-key, quota: 10000/day}
  request:
    - policy: policy-interrupt
      condition: "{#request.headers['X-Api'][0] != 'staff'}"
      configuration: {statusCode: 403}
    - policy: shared-policy-group-policy
      configuration: {sharedPolicyGroupId: guard}
