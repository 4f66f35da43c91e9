apiVersion: gravitee.io/v1alpha1
kind: Application
metadata: {name: web}
spec:
  name: Web
  description: A web application
  settings:
    app: {type: WEB, clientId: web-1}
    tls:
      clientCertificate: |
        -----BEGIN CERTIFICATE-----
        AAAA
        -----END CERTIFICATE-----
