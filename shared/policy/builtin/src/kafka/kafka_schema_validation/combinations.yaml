good: {body: {id: 1}}
bad:
  - {body: {id: null}, reason: Err}
