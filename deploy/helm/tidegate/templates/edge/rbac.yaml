{{- /* A role with one `rule` for the edges' account, in `namespace` or, for "*", in the whole cluster. */}}
{{- define "tidegate.edge.role" }}
{{- $kind := eq .namespace "*" | ternary "ClusterRole" "Role" }}
{{- /* Releases of the same name in other namespaces may have roles in the same place. */}}
{{- $name := printf "%s:%s-edge:%s" .root.Release.Namespace (include "tidegate.name" .root) .purpose }}
{{- $labels := include "tidegate.labels" (dict "root" .root "component" "edge") | fromYaml }}
{{- $metadata := dict "name" $name "labels" $labels }}
{{- if eq $kind "Role" }}
  {{- $_ := set $metadata "namespace" .namespace }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  {{- toYaml $metadata | nindent 2 }}
rules:
  {{- toYaml (list .rule) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  {{- toYaml $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ quote $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "tidegate.edge.serviceAccount" .root | quote }}
    namespace: {{ .root.Release.Namespace | quote }}
{{- end }}

{{- if .Values.edge.enabled }}
{{- $edge := .Values.edge }}
{{- if not $edge.serviceAccount.name }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "tidegate.metadata" (dict "root" . "component" "edge") | nindent 2 }}
  {{- with $edge.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{- range $namespace, $names := $edge.rbac.secrets }}
  {{- $rule := dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "get" "list" "watch") }}
  {{- if not (has "*" $names) }}
    {{- $_ := set $rule "resourceNames" $names }}
  {{- end }}
  {{- include "tidegate.edge.role" (dict "root" $ "purpose" "secrets" "namespace" $namespace "rule" $rule) }}
{{- end }}

{{- /* The backends of routes can be in any namespace. */}}
{{- range $namespace := empty (.Values.gatewayApi).enabled | ternary $edge.rbac.discovery (list "*") }}
  {{- $rule := dict "apiGroups" (list "discovery.k8s.io") "resources" (list "endpointslices") "verbs" (list "list" "watch") }}
  {{- include "tidegate.edge.role" (dict "root" $ "purpose" "discovery" "namespace" $namespace "rule" $rule) }}
{{- end }}

{{- if (.Values.gatewayApi).enabled }}
  {{- $rule := dict "apiGroups" (list "") "resources" (list "services") "verbs" (list "list" "watch") }}
  {{- include "tidegate.edge.role" (dict "root" $ "purpose" "routes" "namespace" "*" "rule" $rule) }}
{{- end }}
{{- end }}
