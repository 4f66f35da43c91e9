# Trust a private authority, and present a certificate to the backend.
apiVersion: tidegate/v2
kind: Api
metadata: {name: backend-tls}
spec:
  path: /backend-tls
  target:
    url: https://shop.internal
    ssl:
      trustStore: {type: PEM, path: /etc/tidegate/stores/ca.pem}
      keyStore: {type: PEM, certPath: /etc/tidegate/stores/edge.pem, keyPath: /etc/tidegate/stores/edge-key.pem}
  plans:
    - {name: Open, security: key-less}
