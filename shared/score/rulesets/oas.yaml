# spectral:oas. The names, severities and places of its findings are Spectral's.
formats: [oas2, oas3, oas3_0, oas3_1, oas3_2]
aliases:
  Operation: ['$.paths[*][get,put,post,delete,options,head,patch,trace]']
  Link:
    targets:
      - formats: [oas3]
        given: ['$.components.links[*]', '$.components.responses[*].links[*]', '#Operation.responses[*].links[*]']
  ArraySchema:
    targets:
      - { formats: [oas2, oas3_0], given: ["$..[?(@.type == 'array')]"] }
      - formats: [oas3_1, oas3_2]
        given: ["$..[?(@.type === 'array' || (typeof @.type === 'object' && @.type.includes('array')))]"]
  HasSchemas:
    targets:
      - { formats: [oas2], given: ['$..[definitions,parameters,responses]'] }
      - { formats: [oas3], given: [$.components.schemas, '$..[content,headers,parameters]'] }
rules:
  info-contact:
    description: Say whom to contact, in info.contact.
    given: $
    then: { field: info.contact, function: truthy }
  contact-properties:
    description: The contact needs a name, a url and an email.
    recommended: false
    given: $.info.contact
    then:
      - { field: name, function: truthy }
      - { field: url, function: truthy }
      - { field: email, function: truthy }
  info-description:
    description: Describe the API, in info.description.
    given: $
    then: { field: info.description, function: truthy }
  info-license:
    description: Name the licence, in info.license.
    recommended: false
    given: $
    then: { field: info.license, function: truthy }
  license-url:
    description: The licence needs a url.
    recommended: false
    given: $
    then: { field: info.license.url, function: truthy }
  no-eval-in-markdown:
    description: Text that is rendered must not contain eval(.
    given: '$..[description,title]'
    then: { function: pattern, functionOptions: { notMatch: 'eval\(' } }
  no-script-tags-in-markdown:
    description: Text that is rendered must not contain script elements.
    given: '$..[description,title]'
    then: { function: pattern, functionOptions: { notMatch: '<script' } }
  openapi-tags:
    description: List the tags of the API.
    recommended: false
    given: $
    then: { field: tags, function: schema, functionOptions: { schema: { type: array, minItems: 1 } } }
  openapi-tags-alphabetical:
    description: Sort the tags by name.
    recommended: false
    given: $
    then: { field: tags, function: alphabetical, functionOptions: { keyedBy: name } }
  openapi-tags-uniqueness:
    description: A tag is listed once.
    message: "{{error}}"
    severity: error
    given: $.tags
    then: { function: uniqueTags }
  tag-description:
    description: Describe the tag.
    recommended: false
    given: '$.tags[*]'
    then: { field: description, function: truthy }
  path-declarations-must-exist:
    description: A parameter in a path needs a name.
    given: $.paths
    then: { field: '@key', function: pattern, functionOptions: { notMatch: '{}' } }
  path-keys-no-trailing-slash:
    description: Remove the slash at the end of the path.
    given: $.paths
    then: { field: '@key', function: pattern, functionOptions: { notMatch: './$' } }
  path-not-include-query:
    description: A path has no query. Declare query parameters instead.
    given: $.paths
    then: { field: '@key', function: pattern, functionOptions: { notMatch: '\?' } }
  path-params:
    description: The parameters in a path are those that its operations declare.
    message: "{{error}}"
    severity: error
    given: $.paths
    then: { function: pathParameters }
  operation-description:
    description: Describe the operation.
    given: '#Operation'
    then: { field: description, function: truthy }
  operation-operationId:
    description: Give the operation an operationId.
    given: '#Operation'
    then: { field: operationId, function: truthy }
  operation-operationId-unique:
    description: Another operation has this operationId.
    severity: error
    given: $.paths
    then: { function: uniqueOperationIds }
  operation-operationId-valid-in-url:
    description: Use only characters in the operationId that a URL may have.
    given: '#Operation'
    then: { field: operationId, function: pattern, functionOptions: { notMatch: "[^\\w.~:/?#\\[\\]@!$&'()*+,;=-]" } }
  operation-parameters:
    description: The parameters of an operation do not conflict.
    message: "{{error}}"
    given: '#Operation.parameters'
    then: { function: uniqueParameters }
  operation-success-response:
    description: The operation needs a response with a status from 200 to 399.
    given: '#Operation.responses'
    then: { function: successResponse }
  operation-tags:
    description: Give the operation a tag.
    given: '#Operation'
    then: { field: tags, function: schema, functionOptions: { schema: { type: array, minItems: 1 } } }
  operation-singular-tag:
    description: Give the operation only one tag.
    recommended: false
    given: '#Operation'
    then: { field: tags, function: length, functionOptions: { max: 1 } }
  operation-tag-defined:
    description: Add this tag to the document's tags.
    given: $
    then: { function: declaredTags }
  no-$ref-siblings:
    description: A reference has no other fields.
    message: "{{error}}"
    severity: error
    resolved: false
    formats: [oas2, oas3_0]
    given: '$..$ref^'
    then: { function: noSiblings }
  array-items:
    description: An array needs a schema for its items.
    severity: error
    resolved: false
    given: '#ArraySchema'
    then: { field: items, function: truthy }
  typed-enum:
    description: The values of an enum have its type.
    message: "{{error}}"
    given: '$..[?(@.enum && @.type)]'
    then: { function: typedEnum }
  duplicated-entry-in-enum:
    description: The values of an enum differ.
    message: "{{error}}"
    given: "$..[?(@.enum && @property !== 'properties')].enum"
    then: { function: schema, functionOptions: { schema: { uniqueItems: true } } }
  oas2-schema:
    description: The document has the structure that its version of OpenAPI defines.
    message: "{{error}}"
    severity: error
    resolved: false
    formats: [oas2]
    given: $
    then: { function: openapiDocument }
  oas2-operation-security-defined:
    description: Security requirements name declared schemes and scopes.
    message: "{{error}}"
    formats: [oas2]
    given: ['$.security[*]', '#Operation.security[*]']
    then: { function: declaredSecurity }
  oas2-valid-schema-example:
    description: The example and the default of a schema match it.
    message: "{{error}}"
    severity: error
    formats: [oas2]
    given: "#HasSchemas..[?((@.example !== void 0 || @.default !== void 0 || @['x-example'] !== void 0) && @property !== 'properties' && (@.type || @.enum || @.format || @.$ref || @.properties || @.items))]"
    then: { function: schemaExamples }
  oas2-valid-media-example:
    description: The examples of a response match its schema.
    message: "{{error}}"
    severity: error
    formats: [oas2]
    given: '$..responses..[?(@.examples && @.schema)]'
    then: { function: mediaExamples }
  oas2-api-host:
    description: Name the host.
    formats: [oas2]
    given: $
    then: { field: host, function: truthy }
  oas2-api-schemes:
    description: List the schemes, such as https.
    formats: [oas2]
    given: $
    then:
      field: schemes
      function: schema
      functionOptions: { schema: { type: array, minItems: 1, items: { type: string } } }
  oas2-host-not-example:
    description: Replace example.com by the real host.
    recommended: false
    formats: [oas2]
    given: $
    then: { field: host, function: pattern, functionOptions: { notMatch: 'example\.com' } }
  oas2-host-trailing-slash:
    description: Remove the slash at the end of the host.
    formats: [oas2]
    given: $
    then: { field: host, function: pattern, functionOptions: { notMatch: '/$' } }
  oas2-anyOf:
    description: Swagger 2.0 has no anyOf.
    formats: [oas2]
    given: $..anyOf
    then: { function: undefined }
  oas2-oneOf:
    description: Swagger 2.0 has no oneOf.
    formats: [oas2]
    given: $..oneOf
    then: { function: undefined }
  oas2-discriminator:
    description: A discriminator is a required property.
    message: "{{error}}"
    severity: error
    formats: [oas2]
    given: '$.definitions[*]'
    then: { function: discriminator }
  oas2-operation-formData-consume-check:
    description: An operation with form parameters must consume a form.
    formats: [oas2]
    given: '#Operation'
    then: { function: formMediaType }
  oas2-parameter-description:
    description: Describe the parameter.
    recommended: false
    formats: [oas2]
    given: '$..parameters[?(@.in)]'
    then: { field: description, function: truthy }
  oas2-unused-definition:
    description: Nothing refers to this definition.
    resolved: false
    formats: [oas2]
    given: $.definitions
    then: { function: unreferencedReusableObject, functionOptions: { reusableObjectsLocation: '#/definitions' } }
  oas3-schema:
    description: The document has the structure that its version of OpenAPI defines.
    message: "{{error}}"
    severity: error
    resolved: false
    formats: [oas3]
    given: $
    then: { function: openapiDocument }
  oas3-operation-security-defined:
    description: Security requirements name declared schemes and scopes.
    message: "{{error}}"
    formats: [oas3]
    given: ['$.security[*]', '#Operation.security[*]']
    then: { function: declaredSecurity }
  oas3-valid-schema-example:
    description: The example and the default of a schema match it.
    message: "{{error}}"
    severity: error
    formats: [oas3]
    given: "#HasSchemas..[?((@.example !== void 0 || @.default !== void 0) && @property !== 'properties' && (@.type || @.enum || @.format || @.$ref || @.properties || @.items))]"
    then: { function: schemaExamples }
  oas3-valid-media-example:
    description: The examples of a media type, header or parameter match its schema.
    message: "{{error}}"
    severity: error
    formats: [oas3]
    given: '$..[content,headers,parameters]..[?(@.schema && (@.example !== void 0 || @.examples))]'
    then: { function: mediaExamples }
  oas3-examples-value-or-externalValue:
    description: An example has either a value or an externalValue.
    formats: [oas3]
    given:
      - '$.components.examples[*]'
      - '$.components[parameters,headers][*].examples[*]'
      - '$.paths[*][*]..[content,parameters,headers][*].examples[*]'
    then: { function: xor, functionOptions: { properties: [value, externalValue] } }
  oas3-api-servers:
    description: List the servers of the API.
    formats: [oas3]
    given: $
    then:
      field: servers
      function: schema
      functionOptions: { schema: { type: array, minItems: 1, items: { type: object } } }
  oas3-server-not-example.com:
    description: Replace example.com by the real host.
    recommended: false
    formats: [oas3]
    given: '$.servers[*].url'
    then: { function: pattern, functionOptions: { notMatch: 'example\.com' } }
  oas3-server-trailing-slash:
    description: Remove the slash at the end of the URL.
    formats: [oas3]
    given: '$.servers[*].url'
    then: { function: pattern, functionOptions: { notMatch: './$' } }
  oas3-server-variables:
    description: The variables in a server's URL are declared, and give valid URLs.
    message: "{{error}}"
    severity: error
    given: ['$.servers[*]', '$.paths[*].servers[*]', '#Operation.servers[*]', '#Link.server']
    then: { function: openapiServer }
  oas3-parameter-description:
    description: Describe the parameter.
    recommended: false
    formats: [oas3]
    given:
      - '$.paths[*].parameters[?(@.in)]'
      - '#Operation.parameters[?(@.in)]'
      - '$.components.parameters[?(@.in)]'
    then: { field: description, function: truthy }
  oas3-unused-component:
    description: Nothing refers to this component.
    resolved: false
    formats: [oas3]
    given: $.components
    then: { function: usedComponents }
  oas3-callbacks-in-callbacks:
    description: A callback should have no callbacks of its own.
    formats: [oas3]
    given: '#Operation.callbacks[*][*][*].callbacks'
    then: { function: undefined }
  oas3_1-servers-in-webhook:
    description: The receiver of a webhook chooses its URL, so it has no servers.
    formats: [oas3_1, oas3_2]
    given: [$.webhooks.servers, '$.webhooks[*][*].servers']
    then: { function: undefined }
  oas3_1-callbacks-in-webhook:
    description: A webhook should have no callbacks.
    formats: [oas3_1, oas3_2]
    given: '$.webhooks[*][*].callbacks'
    then: { function: undefined }
  oas3_2-no-deprecated-xml-attribute:
    description: Replace the field attribute by nodeType.
    formats: [oas3_2]
    given: '$..[?(@.xml.attribute === true)].xml'
    then: { function: undefined }
