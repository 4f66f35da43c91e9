# A filtered message is no error.
bad:
  - {headers: {X-Tenant: other}, reason: HTTP/1.1 20}
