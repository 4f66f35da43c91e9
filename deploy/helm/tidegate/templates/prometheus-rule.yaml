{{- if (.Values.prometheusRule).enabled }}
{{- $values := .Values.prometheusRule }}
{{- $part := dict "root" . "component" "alerts" }}
{{- /* TidegateNoLeader fires if no node is scraped at all. */}}
{{- $excluded := concat $values.exclude (.Values.control.enabled | ternary list (list "TidegateNoLeader")) }}
{{- $spec := .Files.Get "files/alerts.yaml" | fromYaml }}
{{- range $group := $spec.groups }}
  {{- $rules := list }}
  {{- range $group.rules }}
    {{- if not (has .alert $excluded) }}
      {{- $rules = append $rules . }}
    {{- end }}
  {{- end }}
  {{- $_ := set $group "rules" $rules }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- merge (include "tidegate.metadata" $part | fromYaml) (dict "labels" $values.labels) | toYaml | nindent 2 }}
spec:
  {{- toYaml $spec | nindent 2 }}
{{- end }}
