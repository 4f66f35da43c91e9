{{- /* Rejects the values with which the Gateway API would not work, or would stop APIs. Renders nothing. */}}
{{- if (.Values.gatewayApi).enabled }}
{{- $gateway := .Values.gatewayApi }}
{{- $control := .Values.control }}
{{- $tag := include "tidegate.gateway.tag" . }}
{{- if not .Values.edge.enabled }}
  {{- fail "gatewayApi.enabled: needs edge.enabled, because the edges of this release serve its Gateways" }}
{{- end }}
{{- if not (or $gateway.tag (and $control.enabled $control.bootstrap)) }}
  {{- fail "gatewayApi.tag: required in a release that does not create its control plane; each Kubernetes cluster needs its own" }}
{{- end }}
{{- if not .Values.edge.service.type }}
  {{- fail "edge.service.type: required with gatewayApi.enabled; ClusterIP, or LoadBalancer if clients also call APIs without a Gateway" }}
{{- end }}
{{- if not (or $gateway.server $control.enabled) }}
  {{- fail "gatewayApi.server: required in a release without nodes" }}
{{- end }}
{{- if and (or $gateway.token $gateway.ca) (or $gateway.secret (not (and $gateway.token $gateway.ca))) }}
  {{- fail "gatewayApi.token and gatewayApi.ca: each needs the other, and neither goes with gatewayApi.secret" }}
{{- end }}
{{- if and $gateway.ca (not (contains "-----BEGIN" $gateway.ca)) }}
  {{- fail "gatewayApi.ca: expected a certificate, not the name of its file; use --set-file" }}
{{- end }}
{{- if and (include "tidegate.gateway.setupSecret" .) (not (include "tidegate.setup.jobName" .)) }}
  {{- fail "gatewayApi.token and gatewayApi.ca, or gatewayApi.secret: required in a release without the setup job" }}
{{- end }}

{{- $range := include "tidegate.gateway.ports" . | fromYaml }}
{{- if gt (int $range.first) (int $range.last) }}
  {{- fail "gatewayApi.ports.first: greater than last" }}
{{- end }}
{{- range $listener, $port := include "tidegate.ports" (dict "root" . "component" "edge") | fromYaml }}
  {{- if and (ge (int $port) (int $range.first)) (le (int $port) (int $range.last)) }}
    {{- fail (printf "gatewayApi.ports: includes %d, the %s port of edges" (int $port) $listener) }}
  {{- end }}
{{- end }}

{{- $namesTag := $gateway.tag }}
{{- range .Values.edge.tags }}
  {{- $namesTag = or $namesTag (not (hasPrefix "!" (trim .))) }}
  {{- if eq (trim .) "*" }}
    {{- fail "edge.tags: \"*\" cannot stand beside gatewayApi.tag; list the tags of the APIs that these edges serve" }}
  {{- end }}
  {{- if eq (nospace . | lower) (print "!" $tag) }}
    {{- fail (printf "edge.tags: excludes %s, which is gatewayApi.tag" $tag) }}
  {{- end }}
{{- end }}
{{- if not $namesTag }}
  {{- $live := lookup "v1" "ConfigMap" .Release.Namespace (print (include "tidegate.name" .) "-edge") }}
  {{- if and $live (not (regexMatch `(?m)^"tags" = \[(.*, )?"[^!*]` (dig "data" "edge.toml" "" $live))) }}
    {{- fail "gatewayApi.tag: required here, because these edges would get their first tag and stop serving untagged APIs; add a tag to those APIs, then set it" }}
  {{- end }}
{{- end }}
{{- end }}
