apiVersion: tidegate/v2
kind: Environment
metadata: {name: staged}
spec:
  rollout: {waves: [10%, 100%], soak: 10m, sharedResources: true}
---
apiVersion: tidegate/v2
kind: SharedPolicyGroup
metadata: {name: Limit}
spec:
  crossId: limit
  apiType: proxy
  phase: request
  steps:
    - policy: rate-limit
      configuration: {addHeaders: true, rate: {limit: 100000, periodTime: 1, periodTimeUnit: MINUTES, per: api}}
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: Site}
spec:
  path: /site
  target:
    url: http://CALLBACK/web
    oauth2: {endpoint: 'http://CALLBACK/token', clientId: gateway, clientSecret: site-secret}
  plans:
    - {name: Partners, security: api-key}
    - {name: Public, security: key-less, paths: [/docs, /api], rateLimit: 1000/minute per address}
  request:
    - {policy: shared-policy-group-policy, configuration: {sharedPolicyGroupId: limit}}
    - {policy: retry}
  flows:
    - {selectors: [{headers: {X-Version: '2'}}], target: 'http://CALLBACK/next'}
    - {selectors: [{path: /api}], target: 'http://CALLBACK/service'}
