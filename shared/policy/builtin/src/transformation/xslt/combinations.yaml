good:
  headers: {Content-Type: text/xml}
  body: '<order><item price="2"/></order>'
