# A host name would be looked up.
configuration: {whitelistIps: [10.0.0.0/8, 127.0.0.1]}
bad:
  - {headers: {X-Forwarded-For: 10.0.0.7}, reason: Your IP (10.0.0.7)}
