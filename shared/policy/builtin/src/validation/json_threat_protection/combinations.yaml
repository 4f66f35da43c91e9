bad:
  - {body: {deep: [[[[[[1]]]]]]}, reason: JSON_THREAT_MAX_DEPTH}
  # The provider gets this body as JSON.
  - {only: Llm, headers: {Content-Type: text/plain}, body: {deep: [[[[[[1]]]]]]}, reason: JSON_THREAT_MAX_DEPTH}
