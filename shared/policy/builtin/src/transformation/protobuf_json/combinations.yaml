good:
  headers: {Content-Type: application/octet-stream}
  body: "\n\x01a"
