# spectral:arazzo. The names and severities of its findings are Spectral's.
formats: [arazzo1]
rules:
  arazzo-document-schema:
    description: The document has the structure that Arazzo defines.
    message: "{{error}}"
    severity: error
    given: $
    then: { function: arazzoDocument }
  arazzo-info-description:
    description: Describe the document, in info.description.
    given: $
    then: { field: info.description, function: truthy }
  arazzo-info-summary:
    description: Summarise the document, in info.summary.
    severity: hint
    given: $
    then: { field: info.summary, function: truthy }
  arazzo-no-script-tags-in-markdown:
    description: Text that is rendered must not contain script elements.
    given: '$..[description,title]'
    then: { function: pattern, functionOptions: { notMatch: '<script' } }
  arazzo-source-descriptions-type:
    description: Give the source a type.
    given: '$.sourceDescriptions[*]'
    then: { field: type, function: truthy }
  arazzo-workflow-workflowId:
    description: Use only letters, digits, hyphens and underscores in a workflowId.
    given: '$.workflows[*]'
    then: { field: workflowId, function: pattern, functionOptions: { match: '^[\w-]+$' } }
  arazzo-workflowId-unique:
    description: Workflows have different IDs.
    message: "{{error}}"
    severity: error
    given: $
    then: { function: uniqueWorkflowIds }
  arazzo-workflow-description:
    description: Describe the workflow.
    given: '$.workflows[*]'
    then: { field: description, function: truthy }
  arazzo-workflow-summary:
    description: Summarise the workflow.
    severity: hint
    given: '$.workflows[*]'
    then: { field: summary, function: truthy }
  arazzo-workflow-depends-on-validation:
    description: A workflow depends on workflows that exist.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*].dependsOn'
    then: { function: dependencies }
  arazzo-workflow-output-validation:
    description: The outputs of a workflow have valid names and expressions.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*].outputs'
    then: { function: outputs }
  arazzo-workflow-stepId-unique:
    description: The steps of a workflow have different IDs.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*]'
    then: { function: uniqueStepIds }
  arazzo-step-stepId:
    description: Use only letters, digits, hyphens and underscores in a stepId.
    given: '$.workflows[*].steps[*]'
    then: { field: stepId, function: pattern, functionOptions: { match: '^[\w-]+$' } }
  arazzo-step-description:
    description: Describe the step.
    given: '$.workflows[*].steps[*]'
    then: { field: description, function: truthy }
  arazzo-step-operationPath:
    description: An operationId survives changes of the path, unlike an operationPath.
    severity: hint
    given: '$.workflows[*].steps[*]'
    then: { field: operationPath, function: falsy }
  arazzo-step-validation:
    description: A step names a source that exists.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*].steps[*]'
    then: { function: stepTarget }
  arazzo-step-parameters-validation:
    description: The parameters of a step are unique and valid.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*].steps[*]'
    then: { function: stepParameters }
  arazzo-step-request-body-validation:
    description: A request body has a valid media type and expressions.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*].steps[*].requestBody'
    then: { function: requestBody }
  arazzo-step-success-criteria-validation:
    description: The criteria of a step are valid.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*].steps[*].successCriteria[*]'
    then: { function: criterion }
  arazzo-step-success-actions-validation:
    description: The actions after a success are unique and valid.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*].steps[*]'
    then: { function: successActions }
  arazzo-step-failure-actions-validation:
    description: The actions after a failure are unique and valid.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*].steps[*]'
    then: { function: failureActions }
  arazzo-step-output-validation:
    description: The outputs of a step have valid names and expressions.
    message: "{{error}}"
    severity: error
    given: '$.workflows[*].steps[*].outputs'
    then: { function: outputs }
