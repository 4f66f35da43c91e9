neverForwards: The edge has no signer's key.
bad:
  - {reason: Unauthorized}
