{{/* What the setup job manages. `helm upgrade --reuse-values` lacks the values that its release did not have. */}}

{{/* Not empty if only the job may create the cluster. */}}
{{- define "tidegate.setup.enabled" -}}
{{- $setup := .Values.setup | default dict }}
{{- if and .Values.control.enabled (dig "enabled" true $setup) (or .Values.control.bootstrap $setup.server) }}true{{ end }}
{{- end }}

{{/* Not empty while a cluster that was formed by hand has no token for the job. Its upgrades need no right to create Roles.
The StatefulSet carries that mark from one upgrade to the next. */}}
{{- define "tidegate.setup.deferred" -}}
{{- $name := include "tidegate.name" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-control") }}
{{- $annotations := dig "metadata" "annotations" dict $live }}
{{- if and .Values.control.bootstrap (hasKey $annotations "tidegate/formed-by-hand") }}
  {{- if not (lookup "v1" "Secret" .Release.Namespace (print $name "-admin")) }}true{{ end }}
{{- end }}
{{- end }}

{{/* The name of this revision's Job, or empty without one. A Job cannot be changed, so each version has its own name. */}}
{{- define "tidegate.setup.jobName" -}}
{{- if and (include "tidegate.setup.enabled" .) (not (include "tidegate.setup.deferred" .)) -}}
{{ include "tidegate.name" . }}-setup-{{ print (include "tidegate.setup.job" .) .Release.Revision | sha256sum | trunc 8 }}
{{- end }}
{{- end }}

{{- define "tidegate.control.voters" -}}
{{- $control := .Values.control }}
{{- $voters := dig "voters" "auto" $control | toString }}
{{- eq $voters "auto" | ternary ($control.bootstrap | ternary (min $control.replicas 5) 0) $voters }}
{{- end }}

{{/*
The Secrets in which it keeps tokens, by their flag; none without the job. Their names differ from those of the manual steps,
whose `kubectl create secret` would fail otherwise.
*/}}
{{- define "tidegate.setup.secrets" -}}
{{- if and (include "tidegate.setup.enabled" .) (not (include "tidegate.setup.deferred" .)) }}
{{- $name := include "tidegate.name" . }}
node-secret: {{ $name }}-setup-node
{{- if and .Values.edge.enabled (not .Values.edge.joinSecret) (not .Values.edge.join) }}
edge-secret: {{ $name }}-setup-edge
{{- end }}
{{- if and .Values.serviceMonitor.enabled (not .Values.serviceMonitor.secret) }}
metrics-secret: {{ $name }}-setup-metrics
{{- end }}
{{- if and (.Values.control.backup).enabled (not .Values.control.backup.secret) }}
backup-secret: {{ $name }}-setup-backup
{{- end }}
{{- end }}
{{- end }}

{{/* The `spec` of its Jobs. */}}
{{- define "tidegate.setup.job" -}}
{{- $setup := .Values.setup | default dict }}
{{- $name := include "tidegate.name" . -}}
activeDeadlineSeconds: 3000
template:
  metadata:
    labels:
      {{- include "tidegate.selector" (dict "root" . "component" "setup") | nindent 6 }}
    {{- with $setup.podAnnotations }}
    annotations:
      {{- toYaml . | nindent 6 }}
    {{- end }}
  spec:
    {{- include "tidegate.pod.base" (dict "root" . "component" "control") | nindent 4 }}
    serviceAccountName: {{ $name }}-setup
    # A failed pod stays, with the cause in its log.
    restartPolicy: Never
    containers:
      - {{ include "tidegate.container" (dict "root" . "component" "control" "name" "setup" "resources" ($setup.resources | default dict)) | indent 8 | trim }}
        command:
          - tidegate-control
          - setup
          - --name={{ $name }}
          - --domain={{ include "tidegate.control.domain" . }}
          - --replicas={{ int .Values.control.replicas }}
          - --voters={{ include "tidegate.control.voters" . }}
          {{- with $setup.server }}
          - {{ print "--server=" . | quote }}
          {{- end }}
          {{- range $flag, $secret := include "tidegate.setup.secrets" . | fromYaml }}
          - --{{ $flag }}={{ $secret }}
          {{- end }}
          {{- if and (.Values.edge.persistence).enabled .Values.region }}
          - {{ print "--edge-suffix=." .Values.region | quote }}
          {{- end }}
          {{- if include "tidegate.gateway.setupSecret" . }}
          - --gateway-tag={{ include "tidegate.gateway.tag" . }}
          {{- with .Values.gatewayApi.environment }}
          - {{ print "--gateway-environment=" . | quote }}
          {{- end }}
          {{- end }}
          {{- if dig "copyRootKey" false $setup }}
          - --copy-root-key
          {{- end }}
          {{- if (.Values.edge.relay).enabled }}
          - --relays
          {{- end }}
{{- end }}
