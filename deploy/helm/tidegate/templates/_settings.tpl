{{/* The settings files of the programs. */}}

{{/* A value in TOML. Helm's `toToml` writes the integers of a values file as floats, which the programs reject. */}}
{{- define "tidegate.toml" -}}
{{- $items := list }}
{{- if kindIs "map" . }}
  {{- range $key, $value := . }}
    {{- if not (kindIs "invalid" $value) }}
      {{- $items = append $items (printf "%s = %s" (toJson $key) (include "tidegate.toml" $value)) }}
    {{- end }}
  {{- end }}
  {{- printf "{ %s }" (join ", " $items) }}
{{- else if kindIs "slice" . }}
  {{- range . }}
    {{- $items = append $items (include "tidegate.toml" .) }}
  {{- end }}
  {{- printf "[%s]" (join ", " $items) }}
{{- else }}
  {{- toRawJson . }}
{{- end }}
{{- end }}

{{/* The settings file of a part. */}}
{{- define "tidegate.settings" -}}
{{- $values := .root.Values }}
{{- $settings := dict }}
{{- with $values.region }}
  {{- $_ := set $settings "region" . }}
{{- end }}
{{- if $values.otlp.endpoint }}
  {{- $otlp := dict "endpoint" $values.otlp.endpoint "sample-ratio" $values.otlp.sampleRatio }}
  {{- $_ := set $otlp "metrics" (dict "enabled" $values.otlp.metrics) }}
  {{- if eq .component "edge" }}
    {{- $_ := set $otlp "logs" (dict "enabled" $values.otlp.logs) }}
  {{- end }}
  {{- $_ := set $settings "opentelemetry" $otlp }}
{{- end }}
{{- if eq .component "edge" }}
  {{- $_ := set $settings "trusted-proxies" (join "," $values.edge.trustedProxies) }}
  {{- $_ := set $settings "forwarded-headers" "x-forwarded-for,x-forwarded-proto,x-forwarded-host,x-forwarded-port" }}
  {{- $_ := set $settings "discovery-token-urls" "" }}
  {{- if $values.edge.http.redirect }}
    {{- $_ := set $settings "https-redirect-port" $values.edge.https.port }}
  {{- end }}
  {{- $tags := $values.edge.tags }}
  {{- with include "tidegate.gateway.tag" .root }}
    {{- $tags = append $tags . | uniq }}
  {{- end }}
  {{- with $tags }}
    {{- $_ := set $settings "tags" . }}
  {{- end }}
  {{- with $values.edge.secretProviders }}
    {{- $_ := set $settings "secret-providers" . }}
  {{- end }}
{{- end }}
{{- range $key, $value := mergeOverwrite $settings (get $values .component).settings }}
  {{- if not (kindIs "invalid" $value) }}
    {{- printf "%s = %s\n" (toJson $key) (include "tidegate.toml" $value) }}
  {{- end }}
{{- end }}
{{- end }}
