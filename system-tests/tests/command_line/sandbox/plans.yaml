apiVersion: tidegate/v2
kind: Api
metadata: {name: plans}
spec:
  path: /plans
  target: http://orders.test
  resources:
    - name: login
      type: oauth2
      configuration: {authorizationServerUrl: "https://login.test", clientId: edge, clientSecret: example}
  plans:
    - name: Key
      security: {type: api-key, configuration: {enableCustomApiKeyHeader: true, apiKeyHeader: X-Key}}
    - name: Jwt
      security:
        type: jwt
        configuration: {publicKeyResolver: JWKS_URL, resolverParameter: "https://login.test/keys", anyAudience: true}
    - name: OAuth
      security:
        type: oauth2
        configuration: {oauthResource: login, checkRequiredScopes: true, requiredScopes: [read]}
    - {name: Certificate, security: mtls}
---
apiVersion: tidegate/v2
kind: Test
metadata: {name: plans}
spec:
  api: plans
  cases:
    - {name: anonymous, request: {path: /plans}, expect: {status: 401}}
    - {name: key, plan: Key, request: {path: /plans}, expect: {status: 200}}
    - {name: wrong key, plan: Key, request: {path: /plans, headers: {X-Key: wrong}}, expect: {status: 401}}
    - {name: token, plan: Jwt, request: {path: /plans}, expect: {status: 200}}
    - {name: stranger, plan: Jwt, subscribed: false, request: {path: /plans}, expect: {status: 401}}
    - {name: unused endpoint, request: {path: /plans}, upstream: {body: a}, expect: {status: 401}}
    - {name: audience, plan: Jwt, claims: {aud: shop}, request: {path: /plans}, expect: {status: 200}}
    - {name: expired, plan: Jwt, claims: {exp: 1}, request: {path: /plans}, expect: {status: 401}}
    - {name: scope, plan: OAuth, claims: {scope: read}, request: {path: /plans}, expect: {status: 200}}
    - {name: other scope, plan: OAuth, claims: {scope: write}, request: {path: /plans}, expect: {status: 401}}
    - {name: certificate, plan: Certificate, request: {path: /plans}, expect: {status: 200}}
