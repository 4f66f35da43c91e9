# Values that switch everything on. The tests replace the words in capitals.
# IPv6 and the PrometheusRule are in objects.rs: the programs run on IPv4, and the API server lacks that CRD.
image: { tag: "1.2", pullSecrets: [registry] }
region: eu-west
otlp: { endpoint: "COLLECTOR_URL", sampleRatio: 0.5, metrics: true, logs: true, headersSecret: collector }
serviceMonitor:
  enabled: true
  labels: { release: prometheus }
  relabelings: [{ sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node }]
networkPolicy:
  enabled: true
  from: { technical: [{ namespaceSelector: { matchLabels: { team: monitoring } } }] }
control:
  replicas: 2
  advertiseDomain: control.example.com
  nodeServices: { enabled: true, annotations: { team: gateway }, loadBalancerSourceRanges: [192.0.2.0/24] }
  hosts: [control.example.com]
  service: { type: LoadBalancer, annotations: { team: gateway } }
  portal: { enabled: true, service: { type: LoadBalancer, annotations: { team: gateway } } }
  backup: { enabled: true, existingClaim: backups, keep: 1 }
  onePerMachine: true
  persistence: { size: 20Gi, storageClass: fast }
  spread: { zones: DoNotSchedule }
  settings:
    timing: dev
    disk-reserve-mib: 1
    opentelemetry: { traces: { interval: 100ms }, metrics: { enabled: false } }
  extraEnv: [{ name: TIDEGATE_LOG, value: info }]
  podAnnotations: { team: gateway }
  podLabels: { team: gateway }
  nodeSelector: { disk: ssd }
  tolerations: [{ key: dedicated, operator: Exists }]
  priorityClassName: system-cluster-critical
edge:
  tags: [eu, "!internal"]
  trustedProxies: [10.0.0.0/8, "2001:db8::/32"]
  drainDelaySeconds: 120
  tlsSecret: certificate
  https: { enabled: true }
  tcp: { enabled: true }
  kafka: { enabled: true, port: 9093 }
  service: { annotations: { team: gateway }, loadBalancerSourceRanges: [192.0.2.0/24] }
  relay: { enabled: true }
  autoscaling: { enabled: true, behavior: { scaleDown: { stabilizationWindowSeconds: 600 } } }
  podDisruptionBudget: { maxUnavailable: 25% }
  secretProviders:
    # Outside a pod, the token of the chart's service account has to come from a kubeconfig.
    - type: kubernetes
      kubeconfig: /etc/credentials/kubeconfig
      allow: [{ paths: [APPLICATION_NAMESPACE/db] }]
    - { id: files, type: file, directory: /etc/credentials, environments: [none], allow: [] }
    - type: vault
      address: VAULT_URL
      allow: [{ paths: [/] }]
      auth: { method: token, token-file: /etc/credentials/vault-token }
  rbac:
    secrets: { APPLICATION_NAMESPACE: [db] }
    discovery: [APPLICATION_NAMESPACE]
  serviceAccount: { annotations: { team: gateway } }
  settings:
    kafka-domain: kafka.example.com
    store-dirs: []
    # Helm reads this as a float, and would print it with an exponent.
    content-max: 20971520
    policy-settings:
      "policy.api-key.header": X-Key
      "policy.jws.kid.a&b": "one \"quoted\" line\n\\ $(HOME) {{ é }}\n"
    opentelemetry: { metrics: { interval: 200ms } }
  extraVolumes: [{ name: credentials, secret: { secretName: credentials } }]
  extraVolumeMounts: [{ name: credentials, mountPath: /etc/credentials }]
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms: [{ matchExpressions: [{ key: pool, operator: In, values: [edge] }] }]
