# LLM, MCP and gRPC calls are POSTs.
configuration: {methods: [GET, POST]}
api:
  resources:
    - {name: responses, type: cache, configuration: {}}
other: [{times: 2}]
