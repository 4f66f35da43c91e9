bad:
  - {body: {name: 7}, reason: _PAYLOAD}
