# A case for every policy; `cases.rs` describes the fields. The benchmark fills in the words in capitals.
resources:
  - {name: cache, type: cache, configuration: {timeToLiveSeconds: 3600}}
  - {name: users, type: auth-provider-inline-resource, configuration: {users: [{username: ada, password: secret}]}}
  - name: identity
    type: oauth2
    configuration: {authorizationServerUrl: "UPSTREAM", introspectionEndpoint: /json, userInfoEndpoint: /json, clientId: a, clientSecret: b}

group:
  apiVersion: tidegate/v1
  kind: SharedPolicyGroup
  metadata: {name: Stamp}
  spec:
    crossId: stamp
    apiType: proxy
    phase: request
    steps: [{policy: transform-headers, configuration: &header {addHeaders: [{name: X-Channel, value: web}]}}]

cases:
  - {policy: transform-headers, headline: true, configuration: *header}

  # Scripts and JSON
  - policy: javascript
    detail: sets a header
    headline: true
    configuration: {script: "request.headers.set('X-Channel', request.headers.get('X-Tenant') + '-web')"}
  - policy: javascript
    detail: rewrites the body
    headline: true
    configuration:
      onRequestContentScript: "var order = JSON.parse(request.content); order.channel = 'web'; JSON.stringify(order)"
  - policy: javascript
    detail: needs a new engine
    configuration: {script: "channel = 'web'; request.headers.set('X-Channel', channel)"}
  - policy: transform-headers
    detail: with `#jsonPath`
    headline: true
    configuration: &path {addHeaders: [{name: X-Customer, value: "{#jsonPath(#request.content, '$.customer.name')}"}]}
  - policy: json-validation
    headline: true
    configuration: &schema
      schema: >-
        {"type": "object", "required": ["id", "lines"],
        "properties": {"id": {"type": "string"}, "total": {"type": "number"}, "lines": {"type": "array", "items": 
        {"type": "object", "required": ["sku", "count"],
        "properties": {"sku": {"type": "string", "pattern": "^A-[0-9]+$"}, "name": {"type": "string", "maxLength": 80},
        "count": {"type": "integer", "minimum": 1}, "price": {"type": "number"}}}}}}
  - policy: oas-validation
    headline: true
    configuration: &openapi
      sourceYaml: |
        openapi: 3.0.3
        info: {title: Shop, version: '1'}
        paths:
          /orders:
            post:
              parameters: [{name: page, in: query, schema: {type: integer, minimum: 1}}]
              requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Order'}}}}
              responses: {'200': {description: Stored}}
        components:
          schemas:
            Order:
              type: object
              required: [id, lines]
              properties: {id: {type: string}, total: {type: number}, lines: {type: array, items: {$ref: '#/components/schemas/Line'}}}
            Line:
              type: object
              required: [sku, count]
              properties:
                sku: {type: string, pattern: '^A-[0-9]+$'}
                name: {type: string, maxLength: 80}
                count: {type: integer, minimum: 1}
                price: {type: number}
      validationOptions: {validateRequestQueryParamsUnexpected: false}
  - policy: json-to-json
    headline: true
    configuration:
      specification: '[{"operation": "shift", "spec": {"id": "orderId", "customer": {"name": "buyer"}, "lines": "items"}}]'
  - {policy: json-xml, headline: true, configuration: {rootElement: order}}
  - policy: oas-validation
    detail: after `json-validation` and `#jsonPath`
    headline: true
    before: [{policy: json-validation, configuration: *schema}, {policy: transform-headers, configuration: *path}]
    configuration: *openapi

  # Access
  - {policy: generate-http-signature, configuration: {keyId: a, secret: &secret a secret of more than thirty-two bytes, headers: [X-Tenant]}}
  - policy: http-signature
    header: [Authorization, 'Signature keyId="a",algorithm="hmac-sha256",headers="x-tenant",signature="igV1y/WLq4e5yxU4YquobqRLtsy2w0RHAE2m2ZrIqqo="']
    configuration: {secret: *secret, maxAge: 0}
  - {policy: ip-filtering, configuration: {whitelistIps: [10.0.0.0/8, 127.0.0.0/8], blacklistIps: [10.0.0.7]}}
  - {policy: external-auth, configuration: {target: UPSTREAM, http: {allowedHeaders: [X-Tenant], allowedResponseHeaders: [X-User]}}}
  - {policy: oidc-login, detail: without a session, status: 401, configuration: {issuer: UPSTREAM, clientId: shop}}
  - {policy: jws, body: jws, configuration: {}}
  - {policy: jwt, header: &bearer [Authorization, Bearer TOKEN], configuration: {resolverParameter: PUBLIC_KEY, anyAudience: true}}
  - {policy: oauth2, header: *bearer, configuration: {oauthResource: identity, oauthCacheResource: cache, anyAudience: true}}
  - {policy: policy-basic-authentication, header: [Authorization, Basic YWRhOnNlY3JldA==], configuration: &users {authenticationProviders: [users]}}
  - {policy: policy-generate-jwt, configuration: {signature: HMAC_HS256, content: *secret, subject: &tenant "{#request.headers['X-Tenant'][0]}"}}
  - {policy: policy-openid-userinfo, header: *bearer, configuration: {oauthResource: identity, extractPayload: true}}
  - {policy: policy-wssecurity-authentication, body: soap, configuration: *users}
  - policy: rbac
    before: [{policy: policy-assign-attributes, configuration: {attributes: [{name: gravitee.attribute.user.roles, value: reader writer}]}}]
    configuration: {roles: [writer]}
  - {policy: resource-filtering, configuration: {whitelist: [{pattern: /orders/**, methods: [POST]}], blacklist: [{pattern: /internal/**}]}}
  - {policy: ssl-enforcement, header: [X-Forwarded-Proto, https], configuration: {useXForwardedProto: true}}

  # Integration and observability
  - policy: aws-lambda
    configuration: {endpoint: "UPSTREAM/json", accessKey: a, secretKey: b, function: price, payload: "{#request.content}"}
  - {policy: data-cache, configuration: {resource: cache, cacheKey: *tenant, defaultOperation: GET, value: token}}
  - policy: policy-http-callout
    configuration: {url: "UPSTREAM/json", exitOnError: true, variables: [{name: user, value: "{#jsonPath(#calloutResponse.content, '$.sub')}"}]}
  - {policy: metrics-reporter, phase: response, configuration: {url: "UPSTREAM/json", body: '{"id": "${request.id}"}'}}
  - {policy: policy-assign-metrics, configuration: {metrics: [{name: tenant, value: *tenant}]}}
  - {policy: policy-data-logging-masking, configuration: {headerRules: [{path: Authorization}], bodyRules: [{type: EMAIL}]}}

  # Limits
  - {policy: policy-graphql-ratelimit, body: graphql, configuration: {limit: 2000000000, periodTime: 1, periodTimeUnit: SECONDS}}
  - {policy: quota, configuration: {quota: {limit: 2000000000, periodTime: 1, periodTimeUnit: DAYS}}}
  - {policy: rate-limit, configuration: {rate: {limit: 100000000, periodTime: 1, periodTimeUnit: MINUTES}}}
  - {policy: request-content-limit, configuration: {limit: 1048576}}
  - {policy: spike-arrest, configuration: {spike: {limit: 10000000, periodTime: 1, periodTimeUnit: SECONDS}}}

  # Routing
  - {policy: cache, detail: a hit, body: html, configuration: {cacheName: cache, key: *tenant, timeToLiveSeconds: 3600}}
  - {policy: dynamic-routing, configuration: {rules: [{pattern: "/orders(.*)", url: "UPSTREAM/v2{#group[0]}"}]}}
  - {policy: http-redirect, status: 308, configuration: {rules: [{path: /orders, location: "https://example.org/new", status: 308}]}}
  - {policy: latency, configuration: {time: 1}}
  - {policy: mock, configuration: {status: "200", content: '{"path": "{#request.pathInfo}"}'}}
  - {policy: policy-circuit-breaker, configuration: {failureRateThreshold: 50}}
  - {policy: policy-interrupt, status: 500, configuration: {errorKey: CLOSED, message: This tenant is closed}}
  - {policy: retry, configuration: {condition: "{#response.status >= 500}", maxRetries: 2, timeout: 10000}}
  - {policy: shared-policy-group-policy, configuration: {sharedPolicyGroupId: stamp}}
  - {policy: traffic-shadowing, configuration: {target: "UPSTREAM/empty"}}

  # Transformation
  - policy: avro-json
    configuration: &avro
      conversion: json-to-avro
      serializationFormat: simple
      schemaDefinition: &avsc >-
        {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}, {"name": "lines", "type": {"type": "array",
        "items": {"type": "record", "name": "Line", "fields": [{"name": "sku", "type": "string"}, {"name": "name", "type": "string"},
        {"name": "count", "type": "int"}, {"name": "price", "type": "double"}]}}}]}
  - policy: protobuf-json
    configuration:
      conversion: json-to-protobuf
      protobufOut:
        inlineOut: &proto
          serializationFormat: simple
          schemaDefinition: >-
            syntax = "proto3"; message Order { string id = 1; repeated Line lines = 2; }
            message Line { string sku = 1; string name = 2; int32 count = 3; double price = 4; }
  - policy: avro-protobuf
    detail: after `avro-json`
    before: [{policy: avro-json, configuration: *avro}]
    configuration:
      conversion: avro-to-protobuf
      avro: {inlineConfig: {serializationFormat: simple, schemaDefinition: *avsc}}
      protobuf: {inlineConfig: *proto}
  - {policy: custom-query-parameters-parser, configuration: {}}
  - policy: html-json
    phase: response
    body: html
    configuration: {selectors: [{jsonName: title, selector: head > title}, {jsonName: links, selector: ul.menu a, array: true}]}
  - policy: json-soap
    path: /Shop/order
    before: [{policy: policy-assign-attributes, configuration: {attributes: [{name: gravitee.attribute.request.endpoint, value: "UPSTREAM/soap"}]}}]
    configuration:
      wsdl: >-
        <definitions xmlns='http://schemas.xmlsoap.org/wsdl/' xmlns:s='http://schemas.xmlsoap.org/wsdl/soap/'
        xmlns:x='http://www.w3.org/2001/XMLSchema' xmlns:t='urn:shop' targetNamespace='urn:shop'>
        <types><x:schema targetNamespace='urn:shop'><x:element name='done' type='x:int'/>
        <x:element name='order'><x:complexType><x:sequence><x:any maxOccurs='unbounded'/></x:sequence></x:complexType></x:element>
        </x:schema></types>
        <message name='In'><part name='in' element='t:order'/></message><message name='Out'><part name='out' element='t:done'/></message>
        <portType name='P'><operation name='order'><input message='t:In'/><output message='t:Out'/></operation></portType>
        <binding name='B' type='t:P'><s:binding style='document'/><operation name='order'><s:operation soapAction='urn:order'/></operation></binding>
        <service name='Shop'><port name='Main' binding='t:B'/></service></definitions>
  - {policy: policy-assign-attributes, configuration: {attributes: [{name: tenant, value: *tenant}]}}
  - {policy: policy-assign-content, configuration: {body: '{"text": "${request.content?json_string}"}'}}
  - {policy: policy-override-request-method, configuration: {method: PUT}}
  - {policy: rest-to-soap, configuration: {envelope: "<Envelope><Body><id>{#xmlEscape(#request.jsonContent.id)}</id></Body></Envelope>"}}
  - {policy: status-code, phase: response, status: 202, configuration: {statusMappings: [{inputStatusCode: 200, outputStatusCode: 202}]}}
  - {policy: transform-queryparams, configuration: {addQueryParameters: [{name: tenant, value: *tenant}], removeQueryParameters: [page]}}
  - policy: url-rewriting
    phase: response
    body: html
    configuration: {fromRegex: "http://backend:8080(/[a-z0-9/]*)", toReplacement: "https://api.example{#group[0]}"}
  - {policy: compression, detail: gzip, phase: response, body: html, header: [Accept-Encoding, gzip], configuration: {}}
  - {policy: compression, detail: br, phase: response, body: html, header: [Accept-Encoding, br], configuration: {}}
  - {policy: compression, detail: zstd, phase: response, body: html, header: [Accept-Encoding, zstd], configuration: {}}
  - {policy: grpc-web, configuration: {}}
  - {policy: xml-json, body: xml, configuration: {}}
  - policy: xslt
    body: xml
    configuration:
      stylesheet: >-
        <xsl:stylesheet version='1.0' xmlns:xsl='http://www.w3.org/1999/XSL/Transform'>
        <xsl:template match='/order'><bill total='{sum(line/@price)}'><xsl:apply-templates/></bill></xsl:template>
        <xsl:template match='line'><item id='{@sku}'><xsl:value-of select='name'/></item></xsl:template></xsl:stylesheet>
  - policy: transform-headers
    detail: with `#xpath`
    body: xml
    configuration: {addHeaders: [{name: X-Order, value: "{#xpath(#request.content, '/order/@id')}"}]}

  # Validation
  - {policy: json-threat-protection, configuration: {maxArraySize: 1000}}
  - {policy: policy-request-validation, configuration: {rules: [{input: "{#request.jsonContent.total}", constraint: {type: NOT_NULL}}]}}
  - {policy: regex-threat-protection, configuration: {regex: '.*(drop|truncate)\s+table.*'}}
  - {policy: xml-threat-protection, body: xml, configuration: {maxLength: 100000, maxElements: 10000, maxChildrenPerElement: 1000}}
  - policy: xml-validation
    body: xml
    configuration:
      xsdSchema: >-
        <x:schema xmlns:x='http://www.w3.org/2001/XMLSchema'><x:element name='order'><x:complexType><x:sequence>
        <x:element name='line' maxOccurs='unbounded'><x:complexType>
        <x:sequence><x:element name='name' type='x:string'/><x:element name='count' type='x:int'/></x:sequence>
        <x:attribute name='sku' type='x:token'/><x:attribute name='price' type='x:decimal'/></x:complexType></x:element>
        </x:sequence><x:attribute name='id' type='x:positiveInteger'/></x:complexType></x:element></x:schema>

  # LLM and MCP APIs, which also read the body without the policy
  - policy: token-ratelimit
    detail: with its LLM API
    body: chat
    path: /v1/chat/completions
    configuration: {rate: {limit: 2000000000, periodTime: 1, periodTimeUnit: MINUTES}}
  - policy: cost-ratelimit
    detail: with its LLM API
    body: chat
    path: /v1/chat/completions
    configuration: {rate: {limit: 2000000000000, periodTime: 1, periodTimeUnit: MINUTES}}
  - policy: llm-acl
    detail: with its LLM API
    body: chat
    path: /v1/chat/completions
    configuration: {models: [bench-model]}
  - policy: mcp-acl
    detail: with its MCP API
    body: mcp
    path: /mcp
    configuration:
      authorizations: [{authorizedFeatures: [{type: TOOLS, methods: [TOOLS_CALL], patternType: EXPRESSION, patternValue: "create_*"}]}]

  # Messages, which are posted to a mock endpoint
  - {policy: cloud-events, phase: publish, status: 202, configuration: {type: org.example.order, source: /orders}}
  - {policy: message-filtering, phase: publish, status: 202, configuration: {filter: "{#jsonPath(#message.content, '$.total') > 100}"}}

  # Kafka
  - {policy: kafka-client-rules, phase: connect, configuration: {software: [{name: librdkafka, minVersion: 1.9.2}]}}
  - {policy: native-ip-filtering, phase: connect, configuration: {whitelist: [{clientAddress: 127.0.0.0/8}]}}
  - {policy: kafka-create-topic-rules, phase: interact, configuration: {topicNamePattern: {pattern: ".{1,200}"}}}
  - {policy: kafka-alter-topic-rules, phase: interact, configuration: {retentionMs: {operator: GT, threshold: 604800000}}}
  - policy: kafka-acl
    phase: interact
    configuration: {authorizations: [{resources: [{type: TOPIC, resourcePatternType: ANY, operations: [READ, WRITE, DESCRIBE]}]}]}
  - {policy: kafka-data-masking, phase: subscribe, configuration: {policies: [{fields: [customer.email, lines.price]}]}}
  - {policy: kafka-message-filtering, phase: subscribe, configuration: {filter: "{#message.jsonContent.total > 100}"}}
  - {policy: kafka-produce-rules, phase: publish, configuration: {acks: [-1], batchBytesMax: 1048576}}
  - {policy: kafka-quota, phase: publish, configuration: {limit: {value: 50000, unit: MEGABYTES}}}
  - {policy: kafka-schema-validation, phase: publish, configuration: *schema}
  - {policy: kafka-tenancy, phase: interact, configuration: {tenant: acme}}
  - {policy: kafka-topic-mapping, phase: interact, configuration: {mappings: [{client: typical, broker: a}, {client: large, broker: b}]}}
  - {policy: kafka-transform-headers, phase: publish, configuration: {addHeaders: [{name: channel, value: web}]}}
  - {policy: kafka-transform-key, phase: publish, configuration: {key: "{#message.jsonContent.id}"}}
