# gRPC calls are POSTs.
configuration: {whitelist: [{pattern: /items/**, methods: [GET, POST]}]}
good: {path: /items/7}
bad:
  - {path: null, reason: RESOURCE_FILTERING_FORBIDDEN}
