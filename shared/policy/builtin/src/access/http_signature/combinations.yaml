# One signature serves for the paths of all types of API.
configuration: {secret: "{#dictionaries['secrets'][#keyId]}", enforceHeaders: [X-Tenant], maxAge: 0}
dictionaries: {secrets: {till: example}}
good:
  headers:
    Authorization: Signature keyId="till",algorithm="hmac-sha256",headers="x-tenant",signature="Wzm3ydUC6qAykoXFcGNt9AUFkw+qOicUos2VQYijl5Q="
bad:
  - {headers: {X-Tenant: other}, reason: HTTP_SIGNATURE_INVALID_SIGNATURE}
