# Settings for production: helm install … --values values-production.yaml
# Backups and HTTPS need your own storage and certificate; see docs/guides/kubernetes.md.

networkPolicy:
  enabled: true

control:
  # Needs three machines.
  onePerMachine: true
  # Needs cluster-wide rights.
  scalingPolicy: true

edge:
  settings:
    # APIs read key stores and token files only from here. Mount yours with `extraVolumes`.
    store-dirs: [/etc/tidegate-stores]
