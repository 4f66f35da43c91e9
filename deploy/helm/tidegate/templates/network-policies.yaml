{{- range $component := list "control" "edge" }}
{{- if and ($.Values.networkPolicy).enabled (get $.Values $component).enabled }}
{{- $part := dict "root" $ "component" $component }}
{{- $from := $.Values.networkPolicy.from }}
{{- $selector := include "tidegate.selector" $part | fromYaml }}
{{- $ports := include "tidegate.ports" $part | fromYaml }}
{{- if and (eq $component "edge") ($.Values.gatewayApi).enabled }}
  {{- $_ := set $ports "gateways" (include "tidegate.gateway.ports" $ | fromYaml) }}
{{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "tidegate.metadata" $part | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "tidegate.selector" $part | nindent 6 }}
  # Probes need no rule: a pod's own machine always reaches it.
  policyTypes: [Ingress]
  ingress:
    {{- range $listener, $port := $ports }}
    {{- if kindIs "map" $port }}
    - ports: [{ port: {{ $port.first }}, endPort: {{ $port.last }} }]
    {{- else }}
    - ports: [{ port: {{ $port }} }]
    {{- end }}
      {{- if hasKey $from $listener }}
      {{- $own := eq $listener "raft" | ternary $selector (omit $selector "app.kubernetes.io/component") }}
      from:
        {{- prepend (get $from $listener) (dict "podSelector" (dict "matchLabels" $own)) | toYaml | nindent 8 }}
      {{- else if and (eq $listener "raft") (not $.Values.control.advertiseDomain) }}
      # The nodes of any release, because they may be learners of this one. Behind the load balancers of an advertised
      # domain, nodes have unknown addresses.
      from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              {{- omit $selector "app.kubernetes.io/instance" | toYaml | nindent 14 }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
