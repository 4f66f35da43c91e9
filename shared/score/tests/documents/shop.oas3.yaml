openapi: 3.0.3
info:
  title: Shop
  version: "1.0"
  description: |
    Orders and products.

    Prices are in cents.
  contact: { name: Shop team, url: "https://shop.test", email: team@shop.test }
  license: { name: MIT, url: "https://shop.test/licence" }
servers:
  - url: https://{region}.shop.test/v1
    variables:
      region: { default: eu, enum: [eu, us] }
tags:
  - { name: orders, description: Orders }
  - { name: products, description: Products }
security:
  - login: [read]
paths:
  /orders:
    post:
      operationId: placeOrder
      description: Places an order.
      tags: [orders]
      requestBody:
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Order" }
            example: { items: [{ sku: A-1, count: 2 }] }
      responses:
        "201":
          description: Placed
          headers:
            Location:
              schema: { type: string, format: uri }
              example: https://shop.test/orders/7
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Order" }
              examples:
                small:
                  value: { id: 7, items: [{ sku: A-1, count: 1 }], state: open }
        default: { $ref: "#/components/responses/Problem" }
  /products/{sku}:
    parameters:
      - $ref: "#/components/parameters/Sku"
    get:
      operationId: getProduct
      description: Returns a product.
      tags: [products]
      security:
        - key: []
      parameters:
        - name: fields
          in: query
          description: The fields to return.
          schema:
            type: array
            items: { type: string, enum: [name, price] }
            default: [name]
      responses:
        "200":
          description: The product
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Category" }
components:
  securitySchemes:
    key: { type: apiKey, in: header, name: X-Key }
    login:
      type: oauth2
      flows:
        clientCredentials:
          tokenUrl: https://shop.test/token
          scopes: { read: Read }
  parameters:
    Sku:
      name: sku
      in: path
      required: true
      description: A product's number.
      schema: { type: string, pattern: '^[A-Z]-\d+$' }
      example: A-1
  responses:
    Problem:
      description: A failure
      content:
        text/plain:
          schema: { type: string, maxLength: 80, example: Out of stock }
  schemas:
    Order:
      type: object
      required: [id, items]
      additionalProperties: false
      properties:
        id: { type: integer, format: int32, minimum: 1, readOnly: true, example: 7 }
        state: { type: string, enum: [open, paid], default: open }
        placed: { type: string, format: date-time, example: "2026-01-31T12:00:00Z" }
        items:
          type: array
          minItems: 1
          items:
            type: object
            required: [sku]
            properties:
              sku: { type: string }
              count: { type: integer, maximum: 99 }
    Category:
      type: object
      properties:
        name: { type: string, example: Tea }
        parent: { $ref: "#/components/schemas/Category" }
