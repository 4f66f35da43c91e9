# One signature serves for the paths of all types of API.
configuration: {enforceHeaders: [X-Tenant]}
dictionaries: {secrets: {till: example}}
good:
  headers:
    Authorization: Signature keyId="till",algorithm="hmac-sha256",headers="x-tenant",signature="Wzm3ydUC6qAykoXFcGNt9AUFkw+qOicUos2VQYijl5Q="
bad:
  - {headers: {X-Tenant: other}, reason: HTTP_SIGNATURE_INVALID_SIGNATURE}
