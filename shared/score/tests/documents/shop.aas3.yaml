asyncapi: 3.1.0
info:
  title: Shop events
  version: "1.0"
  description: What happens to orders.
  contact: { name: Shop team, url: "https://shop.test", email: team@shop.test }
  license: { name: MIT, url: "https://shop.test/licence" }
  tags:
    - { name: orders, description: Orders }
servers:
  production: { host: "shop.test:9092", protocol: kafka }
channels:
  orders:
    address: orders.{state}
    servers:
      - $ref: "#/servers/production"
    parameters:
      state: { description: The new state., enum: [open, paid] }
    messages:
      changed: { $ref: "#/components/messages/Changed" }
operations:
  followOrders:
    action: receive
    description: Receives changes.
    channel: { $ref: "#/channels/orders" }
components:
  messages:
    Changed:
      headers: { type: object }
      payload: { $ref: "#/components/schemas/Order" }
  schemas:
    Order:
      type: object
      properties:
        id: { type: integer }
