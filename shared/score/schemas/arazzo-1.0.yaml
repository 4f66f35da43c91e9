# The objects of the Arazzo Specification 1.0, with their fields and types.
$schema: https://json-schema.org/draft/2020-12/schema
type: object
required: [arazzo, info, sourceDescriptions, workflows]
patternProperties: &extensions { "^x-": true }
additionalProperties: false
properties:
  arazzo: { type: string, pattern: '^1\.0\.\d+(-.+)?$' }
  info:
    type: object
    required: [title, version]
    patternProperties: *extensions
    additionalProperties: false
    properties: { title: &text { type: string }, summary: *text, description: *text, version: *text }
  sourceDescriptions:
    type: array
    minItems: 1
    uniqueItems: true
    items:
      type: object
      required: [name, url]
      patternProperties: *extensions
      additionalProperties: false
      properties:
        name: { type: string, pattern: "^[A-Za-z0-9_-]+$" }
        url: { type: string, format: uri-reference }
        type: { enum: [arazzo, openapi] }
  workflows: { type: array, minItems: 1, uniqueItems: true, items: { $ref: "#/definitions/workflow" } }
  components:
    type: object
    patternProperties: *extensions
    additionalProperties: false
    properties:
      inputs: { type: object, additionalProperties: { $ref: "#/definitions/inputs" } }
      parameters: { type: object, additionalProperties: { $ref: "#/definitions/parameter" } }
      successActions: { type: object, additionalProperties: { $ref: "#/definitions/successAction" } }
      failureActions: { type: object, additionalProperties: { $ref: "#/definitions/failureAction" } }

definitions:
  inputs: { $ref: "https://json-schema.org/draft/2020-12/schema" }
  outputs: { type: object, additionalProperties: *text }
  reusable:
    required: [reference]
    additionalProperties: false
    properties: { reference: *text, value: true }
  parameters:
    type: array
    uniqueItems: true
    items:
      if: &is-reusable { type: object, required: [reference] }
      then: &reusable { $ref: "#/definitions/reusable" }
      else: { $ref: "#/definitions/parameter" }
  successActions:
    type: array
    uniqueItems: true
    items: { if: *is-reusable, then: *reusable, else: { $ref: "#/definitions/successAction" } }
  failureActions:
    type: array
    uniqueItems: true
    items: { if: *is-reusable, then: *reusable, else: { $ref: "#/definitions/failureAction" } }
  workflow:
    type: object
    required: [workflowId, steps]
    patternProperties: *extensions
    additionalProperties: false
    properties:
      workflowId: *text
      summary: *text
      description: *text
      inputs: { $ref: "#/definitions/inputs" }
      dependsOn: { type: array, uniqueItems: true, items: *text }
      steps: { type: array, minItems: 1, uniqueItems: true, items: { $ref: "#/definitions/step" } }
      successActions: { $ref: "#/definitions/successActions" }
      failureActions: { $ref: "#/definitions/failureActions" }
      outputs: { $ref: "#/definitions/outputs" }
      parameters: { $ref: "#/definitions/parameters" }
  step:
    type: object
    required: [stepId]
    oneOf: [{ required: [operationId] }, { required: [operationPath] }, { required: [workflowId] }]
    patternProperties: *extensions
    additionalProperties: false
    properties:
      stepId: *text
      description: *text
      operationId: *text
      operationPath: *text
      workflowId: *text
      parameters: { $ref: "#/definitions/parameters" }
      requestBody:
        type: object
        patternProperties: *extensions
        additionalProperties: false
        properties:
          contentType: *text
          payload: true
          replacements: { type: array, items: { type: object, required: [target, value], properties: { target: *text } } }
      successCriteria: { $ref: "#/definitions/criteria" }
      onSuccess: { $ref: "#/definitions/successActions" }
      onFailure: { $ref: "#/definitions/failureActions" }
      outputs: { $ref: "#/definitions/outputs" }
  parameter:
    type: object
    required: [name, value]
    patternProperties: *extensions
    additionalProperties: false
    properties: { name: *text, in: { enum: [path, query, header, cookie, body] }, value: true }
  criteria:
    type: array
    minItems: 1
    uniqueItems: true
    items:
      type: object
      required: [condition]
      dependentRequired: { type: [context] }
      patternProperties: *extensions
      additionalProperties: false
      properties:
        context: *text
        condition: *text
        version: *text
        type:
          if: { type: object }
          then: { required: [type, version], properties: { type: { enum: [jsonpath, xpath] }, version: *text } }
          else: { enum: [simple, regex, jsonpath, xpath] }
  successAction:
    type: object
    required: [name, type]
    if: &is-goto { required: [type], properties: { type: { const: goto } } }
    then: &has-target { oneOf: [{ required: [workflowId] }, { required: [stepId] }] }
    patternProperties: *extensions
    additionalProperties: false
    properties:
      name: *text
      type: { enum: [end, goto] }
      workflowId: *text
      stepId: *text
      criteria: { $ref: "#/definitions/criteria" }
  failureAction:
    type: object
    required: [name, type]
    if: *is-goto
    then: *has-target
    patternProperties: *extensions
    additionalProperties: false
    properties:
      name: *text
      type: { enum: [end, goto, retry] }
      workflowId: *text
      stepId: *text
      retryAfter: { type: number, minimum: 0 }
      retryLimit: { type: integer, minimum: 0 }
      criteria: { $ref: "#/definitions/criteria" }
