# spectral:asyncapi. The names, severities and places of its findings are Spectral's.
formats: [aas2, aas3]
aliases:
  Channel: ['$.channels.*', '$.components.channels.*']
  Operation:
    targets:
      - { formats: [aas2], given: ['#Channel[publish,subscribe]'] }
      - { formats: [aas3], given: ['$.operations.*', '$.components.operations.*'] }
  Message:
    targets:
      - { formats: [aas2], given: ['$.components.messages.*', '#Operation.message', '#Operation.message.oneOf.*'] }
      - { formats: [aas3], given: ['$.components.messages.*', '#Channel.messages.*'] }
  MessageOrTrait: ['#Message', '#Message.traits.*', '$.components.messageTraits.*']
  Payload:
    - '$.components[messages,messageTraits][?(@.schemaFormat === void 0)].payload'
    - "$.channels.*[publish,subscribe][?(@property === 'message' && @.schemaFormat === void 0)].payload"
  Schema: ['$.components.schemas.*', '$.components.parameters.*.schema', '$.channels.*.parameters.*.schema']
rules:
  asyncapi-info-contact:
    description: Say whom to contact, in info.contact.
    given: $
    then: { field: info.contact, function: truthy }
  asyncapi-info-contact-properties:
    description: The contact needs a name, a url and an email.
    given: $.info.contact
    then:
      - { field: name, function: truthy }
      - { field: url, function: truthy }
      - { field: email, function: truthy }
  asyncapi-info-description:
    description: Describe the API, in info.description.
    given: $
    then: { field: info.description, function: truthy }
  asyncapi-info-license:
    description: Name the licence, in info.license.
    given: $
    then: { field: info.license, function: truthy }
  asyncapi-info-license-url:
    description: The licence needs a url.
    recommended: false
    given: $
    then: { field: info.license.url, function: truthy }
  asyncapi-latest-version:
    description: The newest version of AsyncAPI is 3.1.0.
    severity: info
    given: $.asyncapi
    then: { function: schema, functionOptions: { schema: { const: '3.1.0' } } }
  asyncapi-servers:
    description: List the servers of the API.
    given: $
    then: { field: servers, function: schema, functionOptions: { schema: { type: object, minProperties: 1 } } }
  asyncapi-channel-parameters:
    description: The parameters in a channel's address are those that it declares.
    message: "{{error}}"
    severity: error
    given: '#Channel'
    then: { function: channelParameters }
  asyncapi-parameter-description:
    description: Describe the parameter.
    recommended: false
    given: ['$.components.parameters.*', '$.channels.*.parameters.*']
    then: { field: description, function: truthy }
  asyncapi-unused-components-schema:
    description: Nothing refers to this schema.
    resolved: false
    given: $.components.schemas
    then:
      function: unreferencedReusableObject
      functionOptions: { reusableObjectsLocation: '#/components/schemas' }
  asyncapi-unused-components-server:
    description: Nothing refers to this server.
    resolved: false
    given: $.components.servers
    then:
      function: unreferencedReusableObject
      functionOptions: { reusableObjectsLocation: '#/components/servers' }
  asyncapi-channel-no-empty-parameter:
    description: A parameter in an address needs a name.
    formats: [aas2]
    given: $.channels
    then: { field: '@key', function: pattern, functionOptions: { notMatch: '{}' } }
  asyncapi-channel-no-query-nor-fragment:
    description: An address has no query and no fragment. Use bindings instead.
    formats: [aas2]
    given: $.channels
    then: { field: '@key', function: pattern, functionOptions: { notMatch: '[?#]' } }
  asyncapi-channel-no-trailing-slash:
    description: Remove the slash at the end of the address.
    formats: [aas2]
    given: $.channels
    then: { field: '@key', function: pattern, functionOptions: { notMatch: './$' } }
  asyncapi-server-no-empty-variable:
    description: A variable in a server's address needs a name.
    formats: [aas2]
    given: '$.servers.*.url'
    then: { function: pattern, functionOptions: { notMatch: '{}' } }
  asyncapi-server-no-trailing-slash:
    description: Remove the slash at the end of the server's address.
    formats: [aas2]
    given: '$.servers.*.url'
    then: { function: pattern, functionOptions: { notMatch: '/$' } }
  asyncapi-server-not-example-com:
    description: Replace example.com by the real host.
    recommended: false
    formats: [aas2]
    given: '$.servers.*.url'
    then: { function: pattern, functionOptions: { notMatch: 'example\.com' } }
  asyncapi-tags:
    description: List the tags of the API.
    formats: [aas2]
    given: $
    then: { field: tags, function: truthy }
  asyncapi-tags-alphabetical:
    description: Sort the tags by name.
    recommended: false
    formats: [aas2]
    given: $
    then: { field: tags, function: alphabetical, functionOptions: { keyedBy: name } }
  asyncapi-tag-description:
    description: Describe the tag.
    recommended: false
    formats: [aas2]
    given: '$.tags[*]'
    then: { field: description, function: truthy }
  asyncapi-tags-uniqueness:
    description: A tag is listed once.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given:
      - $.tags
      - '$.servers.*.tags'
      - '$.components[servers,operationTraits].*.tags'
      - '#Operation.tags'
      - '#Operation.traits.*.tags'
      - '#MessageOrTrait.tags'
    then: { function: uniqueTags }
  asyncapi-operation-description:
    description: Describe the operation.
    formats: [aas2]
    given: '$.channels.*[publish,subscribe]'
    then: { field: description, function: truthy }
  asyncapi-operation-security:
    description: Security requirements name declared schemes and scopes.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: '$.channels.*[publish,subscribe].security.*'
    then: { function: asyncapiSecurity }
  asyncapi-headers-schema-type-object:
    description: The schema of headers has the type object.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given:
      - '$.components[messages,messageTraits].*.headers'
      - '$.channels.*[publish,subscribe].message.headers'
      - '$.channels.*[publish,subscribe].message.traits[*].headers'
    then:
      function: schema
      functionOptions: { allErrors: true, schema: { type: object, required: [type], properties: { type: { enum: [object] } } } }
  asyncapi-payload-unsupported-schemaFormat:
    description: A payload with a schemaFormat is not checked.
    severity: info
    formats: [aas2]
    given: ['$.components[messages,messageTraits].*', '$.channels.*[publish,subscribe].message']
    then: { field: schemaFormat, function: undefined }
  asyncapi-schema:
    description: The document has the structure that its version of AsyncAPI defines.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: $
    then: { function: asyncapiResolved }
  asyncapi-channel-servers:
    description: The servers of a channel exist.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: $
    then: { function: channelServers }
  asyncapi-server-variables:
    description: The variables in a server's URL are declared.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: ['$.servers.*', '$.components.servers.*']
    then: { function: asyncapiServer }
  asyncapi-server-security:
    description: Security requirements name declared schemes and scopes.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: '$.servers.*.security.*'
    then: { function: asyncapiSecurity }
  asyncapi-operation-operationId:
    description: Give the operation an operationId.
    severity: error
    formats: [aas2]
    given: '$.channels.*[publish,subscribe]'
    then: { field: operationId, function: truthy }
  asyncapi-operation-operationId-uniqueness:
    description: Another operation has this operationId.
    severity: error
    formats: [aas2]
    given: $
    then: { function: uniqueChannelOperationIds }
  asyncapi-message-messageId-uniqueness:
    description: Another message has this messageId.
    severity: error
    formats: [aas2]
    given: $
    then: { function: uniqueMessageIds }
  asyncapi-message-examples:
    description: The examples of a message match its payload and headers.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: '#MessageOrTrait'
    then: { function: messageExamples }
  asyncapi-payload:
    description: A payload is a valid schema.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: '#Payload'
    then: { function: asyncapiPayload }
  asyncapi-payload-default:
    description: The default of a payload matches it.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: '#Payload'
    then: { function: asyncapiDefault }
  asyncapi-payload-examples:
    description: The examples of a payload match it.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: '#Payload'
    then: { function: asyncapiExamples }
  asyncapi-schema-default:
    description: The default of a schema matches it.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: '#Schema'
    then: { function: asyncapiDefault }
  asyncapi-schema-examples:
    description: The examples of a schema match it.
    message: "{{error}}"
    severity: error
    formats: [aas2]
    given: '#Schema'
    then: { function: asyncapiExamples }
  asyncapi-3-channel-no-empty-parameter:
    description: A parameter in an address needs a name.
    formats: [aas3]
    given: '$.channels.*'
    then: { field: address, function: pattern, functionOptions: { notMatch: '{}' } }
  asyncapi-3-channel-no-query-nor-fragment:
    description: An address has no query and no fragment. Use bindings instead.
    formats: [aas3]
    given: '$.channels.*'
    then: { field: address, function: pattern, functionOptions: { notMatch: '[?#]' } }
  asyncapi-3-channel-no-trailing-slash:
    description: Remove the slash at the end of the address.
    formats: [aas3]
    given: '$.channels.*'
    then: { field: address, function: pattern, functionOptions: { notMatch: './$' } }
  asyncapi-3-server-no-empty-variable:
    description: A variable in a server's address needs a name.
    formats: [aas3]
    given: '$.servers.*[host,pathname]'
    then: { function: pattern, functionOptions: { notMatch: '{}' } }
  asyncapi-3-server-no-trailing-slash:
    description: Remove the slash at the end of the server's address.
    formats: [aas3]
    given: '$.servers.*.host'
    then: { function: pattern, functionOptions: { notMatch: '/$' } }
  asyncapi-3-server-not-example-com:
    description: Replace example.com by the real host.
    recommended: false
    formats: [aas3]
    given: '$.servers.*.host'
    then: { function: pattern, functionOptions: { notMatch: 'example\.com' } }
  asyncapi-3-tags:
    description: List the tags of the API.
    formats: [aas3]
    given: $.info
    then: { field: tags, function: truthy }
  asyncapi-3-tags-alphabetical:
    description: Sort the tags by name.
    recommended: false
    formats: [aas3]
    given: $.info
    then: { field: tags, function: alphabetical, functionOptions: { keyedBy: name } }
  asyncapi-3-tag-description:
    description: Describe the tag.
    recommended: false
    formats: [aas3]
    given: '$.info.tags[*]'
    then: { field: description, function: truthy }
  asyncapi-3-tags-uniqueness:
    description: A tag is listed once.
    message: "{{error}}"
    severity: error
    formats: [aas3]
    given:
      - $.info.tags
      - '$.servers.*.tags'
      - '$.components[servers,operationTraits].*.tags'
      - '#Operation.tags'
      - '#Operation.traits.*.tags'
      - '#MessageOrTrait.tags'
    then: { function: uniqueTags }
  asyncapi-3-operation-description:
    description: Describe the operation.
    formats: [aas3]
    given: '$.operations.*'
    then: { field: description, function: truthy }
  asyncapi-3-operation-security:
    description: Security requirements name declared schemes and scopes.
    message: "{{error}}"
    severity: error
    formats: [aas3]
    given: '$.operations.*.security.*'
    then: { function: asyncapiSecurity }
  asyncapi-3-headers-schema-type-object:
    description: The schema of headers has the type object.
    message: "{{error}}"
    severity: error
    formats: [aas3]
    given:
      - '$.components[messages,messageTraits].*.headers'
      - '$.channels.*.messages.*.headers'
      - '$.channels.*.messages.*.traits[*].headers'
    then:
      function: schema
      functionOptions: { allErrors: true, schema: { type: object, required: [type], properties: { type: { enum: [object] } } } }
  asyncapi-3-payload-unsupported-schemaFormat:
    description: A payload with a schemaFormat is not checked.
    severity: info
    formats: [aas3]
    given: ['$.components.messages.*.payload', '$.channels.*.messages.*.payload']
    then: { field: schemaFormat, function: undefined }
  asyncapi-3-document-resolved:
    description: The document has the structure that its version of AsyncAPI defines.
    message: "{{error}}"
    severity: error
    formats: [aas3]
    given: $
    then: { function: asyncapiResolved }
  asyncapi-3-document-unresolved:
    description: References are only where AsyncAPI allows them.
    message: "{{error}}"
    severity: error
    resolved: false
    formats: [aas3]
    given: $
    then: { function: asyncapiReferences }
  asyncapi-3-channel-servers:
    description: "The servers of a channel must refer to #/servers."
    severity: error
    resolved: false
    formats: [aas3]
    given: '$.channels.*'
    then: { field: '$.servers.*.$ref', function: pattern, functionOptions: { match: '#/servers/' } }
