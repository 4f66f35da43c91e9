arazzo: 1.0.0
info: { title: Buying, version: "1.0", summary: Buys a product, description: Finds a product and orders it. }
sourceDescriptions:
  - { name: shop, url: shop.oas3.yaml, type: openapi }
workflows:
  - workflowId: buy
    summary: Buy
    description: Orders one product.
    inputs:
      type: object
      properties:
        sku: { type: string }
    steps:
      - stepId: find
        description: Finds the product.
        operationId: $sourceDescriptions.shop.getProduct
        parameters:
          - { name: sku, in: path, value: $inputs.sku }
        successCriteria:
          - condition: $statusCode == 200
        onSuccess:
          - { name: next, type: goto, stepId: order }
        outputs: { name: $response.body }
      - stepId: order
        description: Orders it.
        operationId: placeOrder
        requestBody: { contentType: application/json, payload: $steps.find.outputs.name }
    outputs: { product: $steps.find.outputs.name }
