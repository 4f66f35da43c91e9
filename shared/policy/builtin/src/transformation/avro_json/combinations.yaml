good:
  headers: {Content-Type: application/octet-stream}
  body: "\x02a@@@@@@@@"
