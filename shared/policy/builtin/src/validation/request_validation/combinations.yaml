good:
  headers: {X-Value: present}
bad:
  - {headers: {X-Value: null}, reason: REQUEST_VALIDATION_INVALID}
