# Replacements in the published schemas, by format and JSON pointer. Where a schema offers choices, one mistake fails
# them all. These conditions select the choice that the author has meant, so that an error is reported at its cause.

# What the schema of Swagger 2.0 takes from the meta-schema of draft 4, by the last name of the reference.
draft-04:
  title: { type: string }
  description: { type: string }
  default: {}
  multipleOf: &positive { type: number, exclusiveMinimum: 0 }
  maximum: { type: number }
  minimum: { type: number }
  exclusiveMaximum: { type: boolean }
  exclusiveMinimum: { type: boolean }
  uniqueItems: { type: boolean }
  positiveInteger: { type: integer, minimum: 0 }
  positiveIntegerDefault0: { type: integer, minimum: 0 }
  pattern: { type: string, format: regex }
  enum: { type: array, minItems: 1, uniqueItems: true }
  stringArray: { type: array, minItems: 1, uniqueItems: true, items: { type: string } }
  type:
    if: { type: array }
    then: { minItems: 1, uniqueItems: true, items: &type { enum: [array, boolean, integer, "null", number, object, string] } }
    else: *type

oas2:
  /definitions/schema/properties/additionalProperties:
    if: { type: object }
    then: { $ref: "#/definitions/schema" }
    else: { type: boolean }

oas3:
  /definitions/Schema/properties/type: { enum: [array, boolean, integer, number, object, string] }
  /definitions/Schema/properties/multipleOf: *positive
  /definitions/Schema/properties/additionalProperties:
    if: { type: object }
    then:
      oneOf: [{ $ref: "#/definitions/Schema" }, { $ref: "#/definitions/Reference" }]
    else: { type: boolean }
  /definitions/SchemaXORContent:
    not: { type: object, required: [schema, content] }
    if: { type: object, required: [content], not: { required: [schema] } }
    then:
      allOf:
        - not: { required: [style] }
        - not: { required: [explode] }
        - not: { required: [allowReserved] }
        - not: { required: [example] }
        - not: { required: [examples] }
    else: { required: [schema] }
  /definitions/ParameterLocation:
    properties:
      in: { enum: [path, query, header, cookie] }
    allOf:
      - if: { required: [in], properties: { in: { const: path } }, type: object }
        then:
          required: [required]
          properties: { style: { enum: [matrix, label, simple] }, required: { const: true } }
      - if: { required: [in], properties: { in: { const: query } } }
        then: { properties: { style: { enum: [form, spaceDelimited, pipeDelimited, deepObject] } } }
      - if: { required: [in], properties: { in: { const: header } } }
        then: { properties: { style: { const: simple } } }
      - if: { required: [in], properties: { in: { const: cookie } } }
        then: { properties: { style: { const: form } } }
  /definitions/SecurityScheme:
    type: object
    required: [type]
    properties:
      type: { enum: [apiKey, http, oauth2, openIdConnect] }
    allOf:
      - if: { type: object, required: [type], properties: { type: { const: apiKey } } }
        then: { $ref: "#/definitions/APIKeySecurityScheme" }
      - if: { type: object, required: [type], properties: { type: { const: http } } }
        then: { $ref: "#/definitions/HTTPSecurityScheme" }
      - if: { type: object, required: [type], properties: { type: { const: oauth2 } } }
        then: { $ref: "#/definitions/OAuth2SecurityScheme" }
      - if: { type: object, required: [type], properties: { type: { const: openIdConnect } } }
        then: { $ref: "#/definitions/OpenIdConnectSecurityScheme" }

# The published schemas leave Schema Objects unchecked.
oas31: &schema-objects
  /$defs/schema: { $ref: "https://json-schema.org/draft/2020-12/schema" }
oas32: *schema-objects

# A later version 3 is checked as the newest known one.
aas3:
  /properties/asyncapi: { type: string }

# These fields must be references, and hold their targets once those are resolved.
aas3 Resolved:
  /definitions/channel/properties/servers/items: { $ref: "#/definitions/server" }
  /definitions/operation/properties/channel: { $ref: "#/definitions/channel" }
  /definitions/operation/properties/messages/items: { $ref: "#/definitions/messageObject" }
  /definitions/operationReply/properties/channel: { $ref: "#/definitions/channel" }
  /definitions/operationReply/properties/messages/items: { $ref: "#/definitions/messageObject" }
