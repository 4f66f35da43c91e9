neverForwards: It fails every request.
bad:
  - {reason: TENANT_CLOSED}
