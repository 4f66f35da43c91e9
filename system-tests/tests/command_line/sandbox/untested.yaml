apiVersion: tidegate/v2
kind: Api
metadata: {name: key}
spec:
  path: /key
  target: http://orders.test
  plans:
    - name: Jwt
      security:
        type: jwt
        configuration: {signature: RSA_RS256, publicKeyResolver: GIVEN_KEY, resolverParameter: "{#secrets.get('/files/key')}", audiences: [shop]}
---
apiVersion: tidegate/v2
kind: Test
metadata: {name: key}
spec:
  api: key
  cases:
    - {name: missing, plan: Jwt, request: {path: /key}, expect: {status: 200}}
    - {name: malformed, plan: Jwt, secrets: {/files/key: garbage}, request: {path: /key}, expect: {status: 200}}
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: url}
spec:
  path: /url
  target: http://orders.test
  properties: [{key: keys, value: nowhere}]
  plans:
    - name: Jwt
      security:
        type: jwt
        configuration: {signature: RSA_RS256, publicKeyResolver: JWKS_URL, resolverParameter: "{#api.properties['keys']}", audiences: [shop]}
---
apiVersion: tidegate/v2
kind: Test
metadata: {name: url}
spec:
  api: url
  cases:
    - {name: relative, plan: Jwt, request: {path: /url}, expect: {status: 200}}
    - {name: passes, plan: Jwt, properties: {keys: "https://login.test/keys"}, request: {path: /url}, expect: {status: 200}}
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: open}
spec:
  path: /open
  target: http://orders.test
  plans:
    - {name: Writers, security: api-key, selectionRule: "{#request.method == 'PUT'}"}
    - {name: Free, security: key-less, paths: [/]}
---
apiVersion: tidegate/v2
kind: Test
metadata: {name: open}
spec:
  api: open
  cases:
    - {name: plan, plan: Writers, request: {path: /open}, expect: {status: 200}}
    - {name: property, properties: {tier: gold}, request: {path: /open}, expect: {status: 200}}
    - {name: callout, callouts: {"https://audit.test": {status: 200}}, request: {path: /open}, expect: {status: 200}}
    - {name: sequence, upstreamSequence: [{status: 200}, {status: 503}], request: {path: /open}, expect: {status: 200}}
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: stopped}
spec:
  path: /stopped
  target: http://orders.test
  state: stopped
  plans: [{name: Free, security: key-less}]
---
apiVersion: tidegate/v2
kind: Test
metadata: {name: stopped}
spec:
  api: stopped
  cases:
    - {name: fails, request: {path: /stopped}, expect: {status: 200}}
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: outer}
spec:
  path: /outer
  target: http://orders.test
  plans: [{name: Free, security: key-less}]
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: inner}
spec:
  path: /outer/inner
  target: http://orders.test
  plans: [{name: Free, security: key-less}]
---
apiVersion: tidegate/v2
kind: Test
metadata: {name: outer}
spec:
  api: outer
  cases:
    - {name: fails, request: {path: /outer}, expect: {status: 200}}
