good:
  headers: {Content-Type: text/html}
  body: <html><head><title>Shop</title></head></html>
