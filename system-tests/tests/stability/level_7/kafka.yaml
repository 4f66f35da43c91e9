apiVersion: tidegate/v2
kind: Api
metadata: {name: Stream}
spec:
  type: native
  tags: [eu]
  listeners: [{host: stream}]
  endpointGroups:
    - endpoints:
        - {name: ohio, tenants: [us], configuration: {bootstrapServers: '127.0.0.1:1'}}
        - {name: EU_NAME, tenants: [eu], configuration: {bootstrapServers: 'EU_SERVER'}}
  plans: [{name: Open, security: key-less}]
