good:
  headers: {Content-Type: text/xml}
  body: '<order id="1"><item>lamp</item></order>'
