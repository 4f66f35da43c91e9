api:
  resources:
    - {name: tokens, type: cache, configuration: {}}
before:
  - policy: data-cache
    configuration: {resource: tokens, cacheKey: token-acme, defaultOperation: SET, value: stored}
effect: "{#context.attributes['access-token']}"
