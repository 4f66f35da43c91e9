apiVersion: tidegate/v2
kind: Dictionary
metadata: {name: Colours}
spec:
  properties: {sky: blue}
---
apiVersion: tidegate/v2
kind: SharedPolicyGroup
metadata: {name: Stamp}
spec:
  crossId: stamp
  apiType: proxy
  phase: request
  steps:
    - policy: transform-headers
      configuration:
        addHeaders:
          - {name: X-Sky, value: "{#dictionaries['colours']['sky']}"}
          - {name: X-Client, value: "{#request.remoteAddress}"}
          - {name: X-Region, value: "{#api.properties['region']}"}
---
apiVersion: tidegate/v2
kind: Organization
metadata: {name: Acme}
spec:
  flows:
    - response:
        - {policy: transform-headers, configuration: {addHeaders: [{name: X-Platform, value: acme}]}}
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: orders}
spec:
  path: /orders
  target: [http://one.test, http://two.test]
  tags: [internal]
  properties: [{key: region, value: south}]
  failover: {enabled: true, maxRetries: 1, slowCallDuration: 20000}
  plans:
    - {name: Old, security: api-key, status: closed}
    - {name: Free, security: key-less, paths: [/], rateLimit: 200/second}
    - {name: Unused, security: api-key, rateLimit: 1/second}
  request:
    - {policy: shared-policy-group-policy, configuration: {sharedPolicyGroupId: stamp}}
---
apiVersion: tidegate/v2
kind: Test
metadata: {name: orders}
spec:
  api: orders
  properties: {region: north}
  cases:
    - name: no window ends
      repeat: 201
      request: {path: /orders}
      expectEarlier: {status: 200}
      expect: {status: 429, headers: {Retry-After: "1"}}
    - name: shared definitions
      clientAddress: 192.0.2.7
      request: {path: /orders}
      expect:
        headers: {X-Platform: acme}
        upstream: {headers: {X-Sky: blue, X-Client: 192.0.2.7, X-Region: north}}
    - name: a POST fails over if it was not sent
      request: {method: POST, path: /orders, body: order}
      upstreamSequence: [{unreachable: true}, {status: 201}]
      expect: {status: 201, upstream: {calls: 2, body: order}}
    - {name: another path, request: {path: /other}, expect: {status: 404}}
---
apiVersion: tidegate/v2
kind: Api
metadata: {name: llm}
spec:
  type: llm-proxy
  path: /llm
  endpointGroups:
    - endpoints:
        - configuration:
            provider: OPEN_AI
            target: https://models.test/v1
            authentication: {type: BEARER, bearer: "{#secrets.get('/files/models')}"}
            models: [{name: small}]
  plans: [{name: Teams, security: api-key}]
---
apiVersion: tidegate/v2
kind: Test
metadata: {name: llm}
spec:
  api: llm
  secrets: {/files/models: provider-key}
  cases:
    - name: streams
      plan: Teams
      request:
        method: POST
        path: /llm/v1/chat/completions
        json: {model: small, stream: true, messages: [{role: user, content: Hi}]}
      upstream: {events: [{choices: [{index: 0, delta: {content: Hello}}]}, "[DONE]"]}
      expect: {bodyContains: [Hello], upstream: {headers: {Authorization: Bearer provider-key}}}
