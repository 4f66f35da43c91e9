{{- /* Rejects the values that values.schema.json cannot, or not with a clear message. Renders nothing. */}}
{{- $name := include "tidegate.name" . }}
{{- $control := .Values.control }}
{{- $edge := .Values.edge }}

{{- /* The name of a StatefulSet has at most 52 characters. */}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,43}$" $name) }}
  {{- fail (printf "the release name gives %q: expected at most 44 letters, digits and hyphens, starting with a letter" $name) }}
{{- end }}
{{- $_ := required "image.repository: required; name the repository to which you pushed the image of `make image`" .Values.image.repository }}
{{- if not (or $control.enabled $edge.enabled) }}
  {{- fail "control.enabled and edge.enabled: both are false, so there is nothing to install" }}
{{- end }}
{{- if and (gt (len (.Values.ipFamilies | default list)) 1) (not (hasSuffix "DualStack" (.Values.ipFamilyPolicy | default ""))) }}
  {{- fail "ipFamilyPolicy: two ipFamilies need PreferDualStack or RequireDualStack" }}
{{- end }}
{{- if and (not .Values.otlp.endpoint) (or .Values.otlp.metrics .Values.otlp.logs) }}
  {{- fail "otlp.endpoint: required for otlp.metrics and otlp.logs" }}
{{- end }}

{{- /* The settings that the chart makes, and the values that change them. */}}
{{- $reserved := dict
  "control" (dict "data-dir" "" "grpc" "" "raft" "" "rest" "" "seed" "" "peers" "" "node-id" "" "ca-file" "" "admin-token-file" ""
    "advertise" "control.advertiseDomain" "hosts" "control.hosts" "join" "control.joinSecret" "bootstrap" "control.bootstrap"
    "region" "region")
  "edge" (dict "data-dir" "" "edge-id" "" "technical" "" "join" "edge.joinSecret" "region" "region" "tags" "edge.tags"
    "http" "edge.http" "https" "edge.https" "tcp" "edge.tcp" "kafka" "edge.kafka" "trusted-proxies" "edge.trustedProxies"
    "tls-cert" "edge.tlsSecret" "tls-key" "edge.tlsSecret" "secret-providers" "edge.secretProviders"
    "drain-delay" "edge.drainDelaySeconds" "drain-timeout" "edge.drainTimeoutSeconds") }}
{{- /* These two are free as long as the chart does not need to know their ports. */}}
{{- range $component, $listener := dict "control" "portal" "edge" "relay" }}
  {{- if or ($.Values.networkPolicy).enabled (get (get $.Values $component) $listener | default dict).enabled }}
    {{- $_ := set (get $reserved $component) $listener (printf "%s.%s" $component $listener) }}
  {{- end }}
{{- end }}
{{- range $component, $settings := $reserved }}
  {{- range $setting, $value := $settings }}
    {{- if hasKey (get $.Values $component).settings $setting }}
      {{- fail (printf "%s.settings.%s: set by the chart%s" $component $setting (empty $value | ternary "" (print "; use " $value))) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if and $control.enabled $control.nodeServices.enabled (not $control.advertiseDomain) }}
  {{- fail "control.advertiseDomain: required for control.nodeServices, because edges connect to the addresses that nodes advertise" }}
{{- end }}

{{- $setup := .Values.setup | default dict }}
{{- $voters := include "tidegate.control.voters" . | int }}
{{- if or (gt $voters (int $control.replicas)) (and $control.bootstrap (eq $voters 0)) }}
  {{- fail "control.voters: expected at most control.replicas, and at least 1 with control.bootstrap" }}
{{- end }}
{{- if and $setup.server (or $control.bootstrap (not (include "tidegate.setup.enabled" .))) }}
  {{- fail "setup.server: needs control.enabled, setup.enabled and control.bootstrap=false; edges alone join with edge.join" }}
{{- end }}
{{- if and (or $setup.token $setup.ca) (not (and $setup.server $setup.token $setup.ca)) }}
  {{- fail "setup.token and setup.ca: each needs the other, and setup.server" }}
{{- end }}

{{- if $edge.enabled }}
  {{- if and $edge.join (not (contains "\"token\"" $edge.join)) }}
    {{- fail "edge.join: expected a join bundle, not the name of its file; use --set-file" }}
  {{- end }}
  {{- if and $edge.http.redirect (not (or $edge.https.enabled $edge.trustedProxies)) }}
    {{- fail "edge.http.redirect: needs edge.https, or a proxy in edge.trustedProxies that terminates TLS" }}
  {{- end }}
  {{- if not (or $edge.http.enabled $edge.https.enabled $edge.tcp.enabled $edge.kafka.enabled) }}
    {{- fail "edge.http, edge.https, edge.tcp and edge.kafka: enable at least one" }}
  {{- end }}
  {{- if and ($edge.relay).enabled $edge.settings.via }}
    {{- fail "edge.settings.via: not with edge.relay, because a relay connects to nodes, not to other relays" }}
  {{- end }}
  {{- if gt (int $edge.autoscaling.minReplicas) (int $edge.autoscaling.maxReplicas) }}
    {{- fail "edge.autoscaling.minReplicas: greater than maxReplicas" }}
  {{- end }}
  {{- if has "*" (get $edge.rbac.secrets .Release.Namespace | default list) }}
    {{- fail (printf "edge.rbac.secrets.%s: list the Secrets by name; \"*\" in the release's namespace would let APIs read the join bundles" .Release.Namespace) }}
  {{- end }}
  {{- if and $edge.extraVolumeMounts (not (hasKey $edge.settings "store-dirs")) }}
    {{- fail "edge.settings.store-dirs: required with edge.extraVolumeMounts; list the directories in which APIs may name files, or [] for none" }}
  {{- end }}
  {{- range $edge.secretProviders }}
    {{- if and (eq .type "kubernetes") (not (or .kubeconfig $edge.rbac.secrets $edge.serviceAccount.name)) }}
      {{- fail "edge.rbac.secrets: required for the secret provider kubernetes, which could read nothing otherwise" }}
    {{- end }}
    {{- if not (hasKey . "allow") }}
      {{- fail "edge.secretProviders: each needs allow; list the paths that APIs may read, or write [{paths: [/]}] for all secrets, or [] for none" }}
    {{- end }}
  {{- end }}
{{- end }}
