bad:
  - {kafka: {clientId: Unknown}, reason: client.id must be like till-7}
