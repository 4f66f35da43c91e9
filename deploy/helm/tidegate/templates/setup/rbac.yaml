{{- if include "tidegate.setup.jobName" . }}
{{- $name := include "tidegate.name" . }}
{{- $metadata := include "tidegate.metadata" (dict "root" . "component" "setup") }}
{{- $tokens := include "tidegate.setup.secrets" . | fromYaml | values | sortAlpha }}
{{- $tokens = include "tidegate.gateway.setupSecret" . | append $tokens | compact }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $metadata | nindent 2 }}
rules:
  # Kubernetes cannot limit this verb to names.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: {{ concat (list (print $name "-admin") (print $name "-cluster-key") (print $name "-edge")) $tokens | toJson }}
    verbs: [get, update]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}-root-key, {{ $name }}-metrics, {{ $name }}-backup]
    verbs: [get]
  # A changed annotation makes the kubelet refresh a pod's Secrets at once.
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range until (int .Values.control.replicas) }}
      - {{ $name }}-control-{{ . }}
      {{- end }}
    verbs: [patch]
  # To see whether a removed node or a revoked edge was replaced. The names of edge pods are not known in advance.
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $name }}-control]
    verbs: [get]
  # To replace the edges that joined before the operator's bundle with limits existed.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [{{ $name }}-edge]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-setup
subjects:
  - kind: ServiceAccount
    name: {{ $name }}-setup
    namespace: {{ .Release.Namespace | quote }}
{{- end }}
