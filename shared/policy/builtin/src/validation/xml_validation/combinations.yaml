good:
  headers: {Content-Type: text/xml}
  body: '<order id="1"><item>lamp</item></order>'
bad:
  - {body: <order/>, reason: XML_INVALID_PAYLOAD}
