good: {method: GET, path: /items}
bad:
  - {method: POST, path: null, reason: OAS_VALIDATION_ERROR}
