{{- /* The credentials with which a release joins the cluster of another one. */}}
{{- if and .Values.edge.enabled .Values.edge.join }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tidegate.edge.joinSecret" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "tidegate.labels" (dict "root" . "component" "edge") | nindent 4 }}
data:
  edge.join: {{ b64enc .Values.edge.join | quote }}
{{- end }}
{{- if (.Values.setup).token }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tidegate.name" . }}-admin
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "tidegate.labels" (dict "root" . "component" "setup") | nindent 4 }}
data:
  token: {{ b64enc .Values.setup.token | quote }}
  ca.pem: {{ .Values.setup.ca | default "" | b64enc | quote }}
{{- end }}
{{- if and (.Values.gatewayApi).enabled .Values.gatewayApi.token }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tidegate.gateway.secret" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "tidegate.labels" (dict "root" . "component" "gateway-controller") | nindent 4 }}
data:
  token: {{ b64enc .Values.gatewayApi.token | quote }}
  ca.pem: {{ .Values.gatewayApi.ca | default "" | b64enc | quote }}
{{- end }}
