{{- if .Values.edge.enabled }}
{{- $edge := .Values.edge }}
{{- $part := dict "root" . "component" "edge" }}
{{- $host := include "tidegate.listenHost" . }}
{{- $ports := include "tidegate.ports" $part | fromYaml }}
{{- $kind := include "tidegate.edge.kind" . }}
{{- $hasVolumes := eq $kind "StatefulSet" }}
{{- $listeners := omit $ports "technical" }}

{{- $needsToken := or $edge.rbac.secrets $edge.rbac.discovery $edge.serviceAccount.name (.Values.gatewayApi).enabled }}
{{- range $edge.secretProviders }}
  {{- $needsToken = or $needsToken (dig "auth" "method" "" . | lower | eq "kubernetes") }}
{{- end }}

{{- /* Dropping `replicas` resets it to 1, unless the autoscaler has taken the field over by scaling. */}}
{{- $replicas := $edge.replicas }}
{{- if $edge.autoscaling.enabled }}
  {{- $live := lookup "apps/v1" $kind .Release.Namespace (printf "%s-edge" (include "tidegate.name" .)) }}
  {{- $replicas = dig "spec" "replicas" nil $live }}
  {{- range dig "metadata" "managedFields" list $live }}
    {{- if eq (get . "subresource") "scale" }}
      {{- $replicas = "" }}
    {{- end }}
  {{- end }}
{{- end }}
apiVersion: apps/v1
kind: {{ $kind }}
metadata:
  {{- include "tidegate.metadata" $part | nindent 2 }}
spec:
  {{- if or $replicas (not $edge.autoscaling.enabled) }}
  replicas: {{ int $replicas }}
  {{- end }}
  {{- if $hasVolumes }}
  serviceName: {{ include "tidegate.name" . }}-edge-metrics
  podManagementPolicy: Parallel
  {{- include "tidegate.volumeClaimTemplates" $edge.persistence | nindent 2 }}
  {{- else }}
  strategy:
    rollingUpdate:
      maxUnavailable: 0
  {{- end }}
  selector:
    matchLabels:
      {{- include "tidegate.selector" $part | nindent 6 }}
  template:
    metadata:
      {{- include "tidegate.pod.metadata" $part | nindent 6 }}
    spec:
      {{- include "tidegate.pod.spec" $part | nindent 6 }}
      serviceAccountName: {{ include "tidegate.edge.serviceAccount" . | quote }}
      automountServiceAccountToken: {{ not (empty $needsToken) }}
      terminationGracePeriodSeconds: {{ add $edge.drainDelaySeconds $edge.drainTimeoutSeconds 15 }}
      containers:
        - {{ include "tidegate.container" $part | indent 10 | trim }}
          command: [tidegate-edge]
          env:
            {{- if and $hasVolumes .Values.region }}
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # A release of the same name in another region has the same pod names.
            - name: TIDEGATE_EDGE_ID
              value: $(POD_NAME).{{ .Values.region }}
            {{- else }}
            - name: TIDEGATE_EDGE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- end }}
            - name: TIDEGATE_JOIN
              value: /etc/tidegate/join/edge.join
            {{- if eq $host "0.0.0.0" }}
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            # This port has no authentication. With `hostNetwork`, all addresses would include the machine's public ones.
            - name: TIDEGATE_TECHNICAL
              value: "$(POD_IP):{{ $ports.technical }}"
            {{- else }}
            - name: TIDEGATE_TECHNICAL
              value: "{{ $host }}:{{ $ports.technical }}"
            {{- end }}
            {{- range $listener, $port := $listeners }}
            - name: TIDEGATE_{{ upper $listener }}
              value: "{{ $host }}:{{ $port }}"
            {{- end }}
            {{- if $edge.tlsSecret }}
            - name: TIDEGATE_TLS_CERT
              value: /etc/tidegate/tls/tls.crt
            - name: TIDEGATE_TLS_KEY
              value: /etc/tidegate/tls/tls.key
            {{- end }}
            {{- if not $edge.settings.workers }}
            # One thread for each requested core, not for each core of the machine.
            - name: TIDEGATE_WORKERS
              valueFrom:
                resourceFieldRef:
                  resource: requests.cpu
            {{- end }}
            - name: TIDEGATE_DRAIN_DELAY
              value: {{ int $edge.drainDelaySeconds }}s
            - name: TIDEGATE_DRAIN_TIMEOUT
              value: {{ int $edge.drainTimeoutSeconds }}s
            # The allocator would take a huge page before the edge can turn them off.
            - name: MIMALLOC_ALLOW_THP
              value: "0"
            {{- include "tidegate.env" $part | nindent 12 }}
          ports:
            - name: technical
              containerPort: {{ $ports.technical }}
            {{- range $listener, $port := $listeners }}
            - name: {{ $listener }}
              containerPort: {{ $port }}
            {{- end }}
          # Secrets in the settings are read before the technical port opens.
          startupProbe:
            httpGet:
              port: technical
              path: /health/live
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet:
              port: technical
              path: /health/live
            timeoutSeconds: 3
          readinessProbe:
            httpGet:
              port: technical
              path: /health/ready
            periodSeconds: 2
            # Longer than the drain delay, because a stopping pod still gets traffic from load balancers.
            failureThreshold: {{ add (div $edge.drainDelaySeconds 2) 5 }}
          volumeMounts:
            {{- if $edge.tlsSecret }}
            - name: tls
              mountPath: /etc/tidegate/tls
            {{- end }}
            {{- include "tidegate.volumeMounts" $part | nindent 12 }}
      volumes:
        {{- if not $hasVolumes }}
        - name: data
          emptyDir: {}
        {{- end }}
        - name: join
          {{- with get (include "tidegate.setup.secrets" . | fromYaml) "edge-secret" }}
          projected:
            defaultMode: 288 # 0440
            # The last one wins: the operator's bundle may have limits.
            sources:
              - secret: { name: {{ . }} }
              - secret: { name: {{ include "tidegate.edge.joinSecret" $ }}, optional: true }
          {{- else }}
          secret:
            secretName: {{ include "tidegate.edge.joinSecret" . | quote }}
            defaultMode: 288 # 0440
          {{- end }}
        {{- with $edge.tlsSecret }}
        - name: tls
          secret:
            secretName: {{ quote . }}
            defaultMode: 288
        {{- end }}
        {{- include "tidegate.volumes" $part | nindent 8 }}
{{- end }}
