# The listener has no TLS.
configuration: {useXForwardedProto: true, requiresClientAuthentication: false, whitelistClientCertificates: []}
good:
  headers: {X-Forwarded-Proto: https}
bad:
  - {headers: {X-Forwarded-Proto: null}, reason: SSL_ENFORCEMENT_SSL_REQUIRED}
