swagger: "2.0"
info:
  title: Shop
  version: "1.0"
  description: Orders and products.
  contact: { name: Shop team, url: "https://shop.test", email: team@shop.test }
  license: { name: MIT, url: "https://shop.test/licence" }
host: shop.test
schemes: [https]
tags:
  - { name: orders, description: Orders }
securityDefinitions:
  login:
    type: oauth2
    flow: application
    tokenUrl: https://shop.test/token
    scopes: { read: Read }
paths:
  /orders/{id}:
    put:
      operationId: replaceOrder
      description: Replaces an order.
      tags: [orders]
      security:
        - login: [read]
      parameters:
        - { name: id, in: path, required: true, type: integer, description: Its number }
        - { name: order, in: body, description: The order, schema: { $ref: "#/definitions/Order" } }
      responses:
        "200":
          description: Replaced
          schema: { $ref: "#/definitions/Order" }
          examples:
            application/json: { kind: gift, count: 2 }
  /receipts:
    post:
      operationId: addReceipt
      description: Uploads a receipt.
      tags: [orders]
      consumes: [multipart/form-data]
      parameters:
        - { name: note, in: formData, type: string, default: none, description: A note }
      responses:
        "204": { description: Stored }
definitions:
  Order:
    type: object
    discriminator: kind
    required: [kind]
    properties:
      kind: { type: string, enum: [gift, plain], example: gift }
      count: { type: integer, minimum: 1, default: 1 }
      labels: { type: array, items: { type: string } }
