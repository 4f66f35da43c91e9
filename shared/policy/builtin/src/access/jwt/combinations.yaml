# The token below has no issuer, audience or expiry.
configuration:
  issuer: null
  audiences: null
  anyAudience: true
  requireExpiry: false
  publicKeyResolver: JWKS_URL
  resolverParameter: https://id.example.com/.well-known/jwks.json
  extractClaims: true
  connectTimeout: 30000
  requestTimeout: 30000
service:
  jwks.json:
    keys:
      - {kty: RSA, kid: k, e: AQAB, "n": mp0FpTVldrwZyfqkfOfhpJHZ1wT6xBpMftbsAhOaFceBT6ovFY3FDTFHfgqg0T4oz_GMuWsu_IpY_R8AUTOPo_4yPQDZrEGDwXV6Zk0is_J5MoAkfZZAVnP9xJLKFfMr6PH99KMOwkdYwbXI9oo8qGM1kB5-vACC0X1Ka5VVAKq8J9bNKYHdocTHIsLlZS0P7d76CTaFdwsbPenco_9UjQLYa4s4vDUZKK0AnjR_jWdhebzU21YWduVlgLPyU9T8gRfdt_7g81STDt7nBtJRopmaq1PDBWShakq8OJJ47L2GXy031AqWp77m2qX7gvEMSwFxiiFG4ngC38K2sd5jpw}
good:
  headers:
    Authorization: Bearer eyJhbGciOiJSUzI1NiIsImtpZCI6ImsifQ.eyJzdWIiOiJhbm4ifQ.HeIqxuJFAg5efVbjgTzZRE1tcMbjLBCTv_uuZYmIXtGvxXRr8E3SNeM5CF0LAiKb_57mtddKyj6LNtSmjOTMnTQLB6L1rGbDNrvQkscR-e4voTWzuQ3ny30aJaGBpHYuKuBPuCp06rWHOoAfWKOIpo1L0E9VgJ0RfMf0tyCvkaLr4uXTOfGTaI0pQz1OGMCbNpMeBrIE0rh_cfUreBS4OWB0UDwS8M5TMErNVcEMkW5IwqZI4O4PazEvTGWGWtPsNcIGh8V_eRUu6oFY16mN2cTpN_8GWsRQz2mKduoX32GR3DiJJV0Sc9uZ9diMizRszoJeD72IJlpnc3MfKtd5ow
bad:
  - {headers: {Authorization: Bearer eyJhbGciOiJSUzI1NiIsImtpZCI6ImsifQ.eyJzdWIiOiJhbm4ifQ.AAAA}, reason: JWT_INVALID_TOKEN}
