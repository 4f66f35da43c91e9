asyncapi: 2.6.0
info:
  title: Shop events
  version: "1.0"
  description: What happens to orders.
  contact: { name: Shop team, url: "https://shop.test", email: team@shop.test }
  license: { name: MIT, url: "https://shop.test/licence" }
tags:
  - { name: orders, description: Orders }
servers:
  production:
    url: "{region}.shop.test:9092"
    protocol: kafka
    security:
      - login: []
    variables:
      region: { default: eu, enum: [eu, us] }
channels:
  orders.{state}:
    servers: [production]
    parameters:
      state:
        description: The new state.
        schema: { type: string, enum: [open, paid] }
    subscribe:
      operationId: followOrders
      description: Receives changes.
      message: { $ref: "#/components/messages/Changed" }
    publish:
      operationId: cancelOrder
      description: Cancels an order.
      message:
        messageId: cancel
        payload: { type: integer, minimum: 1, default: 1 }
components:
  securitySchemes:
    login: { type: scramSha256 }
  messages:
    Changed:
      messageId: changed
      headers:
        type: object
        properties:
          attempt: { type: integer }
      payload: { $ref: "#/components/schemas/Order" }
      examples:
        - headers: { attempt: 1 }
          payload: { id: 7 }
  schemas:
    Order:
      type: object
      required: [id]
      properties:
        id: { type: integer }
      examples: [{ id: 1 }]
