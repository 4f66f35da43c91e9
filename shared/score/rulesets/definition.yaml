# tidegate:definition, for APIs in the form of a Gravitee export.
formats: [gravitee-v4-proxy, gravitee-v4-message, gravitee-v4-native]
rules:
  keyless-plan-limit:
    description: Any client can use this keyless plan without a limit. Add a rate limit or a quota.
    given: $
    then: { function: limitedKeylessPlans }
  no-trust-all:
    description: With trustAll, any server can pose as this one. Add its CA to a trust store instead.
    severity: error
    given: $..trustAll
    then: { function: falsy }
  verify-host-name:
    description: Without this check, any certificate of a trusted CA can pose as this server.
    given: $..hostnameVerifier
    then: { function: truthy }
  no-clear-text-secret:
    description: Everyone who may read the definition can read this secret. Use an encrypted property or a secret provider.
    severity: error
    given: $
    then: { function: noLiteralSecrets }
  endpoint-tls:
    description: Requests to this endpoint are not encrypted. Use https.
    severity: info
    given: $.api.endpointGroups[*].endpoints[*].configuration.target
    then: { function: pattern, functionOptions: { notMatch: '/^(http|ws|grpc)://(?!localhost[:/]|127\.|\[::1\])/i' } }
  cors-credentials:
    description: Pages of every origin can call the API with the credentials of a browser. List the origins.
    severity: error
    given: $.api.listeners[?(@.cors.enabled && @.cors.allowCredentials)].cors.allowOrigin[*]
    then: { function: pattern, functionOptions: { notMatch: '^\*$' } }
  no-payload-logging:
    description: Logged payloads can hold personal data and credentials.
    severity: info
    given: $.api.analytics.logging.content[payload,messagePayload]
    then: { function: falsy }
  published-plan:
    description: Without a published plan, no client can use the API.
    given: $
    then:
      field: plans
      function: schema
      functionOptions: { schema: { contains: { properties: { status: { const: PUBLISHED } } } } }
  api-description:
    description: Describe the API.
    severity: hint
    given: $.api
    then: { field: description, function: truthy }
