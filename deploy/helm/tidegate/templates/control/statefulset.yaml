{{- if .Values.control.enabled }}
{{- $control := .Values.control }}
{{- $name := include "tidegate.name" . }}
{{- $part := dict "root" . "component" "control" }}
{{- $host := include "tidegate.listenHost" . }}
{{- $ports := include "tidegate.ports" $part | fromYaml }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $hosts := list $name $service (print $service ".svc") (print $service ".svc.cluster.local") }}
{{- $hasSetup := include "tidegate.setup.enabled" . }}
{{- $mountsToken := and $hasSetup $control.bootstrap (dig "mountAdminToken" false $control) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "tidegate.metadata" $part | nindent 2 }}
  annotations:
    tidegate/voters: {{ include "tidegate.control.voters" . | quote }}
    {{- with include "tidegate.setup.jobName" . }}
    tidegate/setup-job: {{ . }}
    {{- end }}
    {{- if include "tidegate.setup.deferred" . }}
    tidegate/formed-by-hand: "true"
    {{- end }}
spec:
  replicas: {{ int $control.replicas }}
  serviceName: {{ $name }}-control
  # A node becomes ready only when it is added to the cluster, so the nodes must not wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "tidegate.selector" $part | nindent 6 }}
  template:
    metadata:
      {{- include "tidegate.pod.metadata" $part | nindent 6 }}
    spec:
      {{- include "tidegate.pod.spec" $part | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      containers:
        - {{ include "tidegate.container" $part | indent 10 | trim }}
          {{- if $control.maintenance }}
          command: [sh, -c, "trap exit TERM; while true; do sleep 1; done"]
          {{- else }}
          {{- if $mountsToken }}
          command: [sh, -c, "[ -e admin-token ] || ln -sf /etc/tidegate/admin/token admin-token; exec tidegate-control"]
          {{- else if $hasSetup }}
          command: [tidegate-control]
          {{- else }}
          command:
            - sh
            - -c
            # The first pod creates the cluster if there is no join bundle yet. All others join with the bundle, and so
            # does the first pod if it has lost its volume.
            - |
              trap exit TERM
              {{- if $control.bootstrap }}
              if [ "$POD_NAME" = {{ $name }}-control-0 ] && [ ! -e "$TIDEGATE_JOIN" ]; then
                unset TIDEGATE_JOIN
                export TIDEGATE_BOOTSTRAP=true
              fi
              {{- end }}
              until [ -e "${TIDEGATE_JOIN:-/}" ] || [ -e "$TIDEGATE_DATA_DIR/node.json" ]; do
                echo "waiting for the Secret {{ include "tidegate.control.joinSecret" . }}"
                sleep 1
              done
              exec tidegate-control
          {{- end }}
          # There is no liveness probe: a broken node exits by itself, and killing a slow one makes it worse.
          readinessProbe:
            httpGet:
              scheme: HTTPS
              port: rest
              path: /health/ready
            periodSeconds: 5
            timeoutSeconds: 3
          {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- range $listener, $port := $ports }}
            - name: TIDEGATE_{{ upper $listener }}
              value: "{{ $host }}:{{ $port }}"
            {{- end }}
            - name: TIDEGATE_ADVERTISE
              value: $(POD_NAME).{{ include "tidegate.control.domain" . }}
            - name: TIDEGATE_HOSTS
              value: {{ concat $hosts $control.hosts | join "," | quote }}
            - name: TIDEGATE_JOIN
              value: /etc/tidegate/join/node.join
            {{- if $hasSetup }}
            - name: TIDEGATE_SEED
              value: /etc/tidegate/join/cluster.seed
            - name: TIDEGATE_REPLACE_LOST_NODES
              value: "true"
            - name: TIDEGATE_ROOT_KEY_MARKER
              value: /etc/tidegate/root-key/location
            {{- end }}
            # For `kubectl exec POD -- tidegate …`.
            - name: TIDEGATE_SERVER
              value: localhost
            - name: TIDEGATE_CA
              value: /var/lib/tidegate/ca.pem
            - name: TIDEGATE_TOKEN_FILE
              value: /var/lib/tidegate/admin-token
            {{- include "tidegate.env" $part | nindent 12 }}
          ports:
            {{- range $listener, $port := $ports }}
            - name: {{ $listener }}
              containerPort: {{ $port }}
            {{- end }}
          volumeMounts:
            {{- if $mountsToken }}
            - name: setup-admin-token
              mountPath: /etc/tidegate/admin
            {{- end }}
            {{- if $hasSetup }}
            - name: root-key-location
              mountPath: /etc/tidegate/root-key
            {{- end }}
            {{- include "tidegate.volumeMounts" $part | nindent 12 }}
      volumes:
        {{- if $mountsToken }}
        - name: setup-admin-token
          secret:
            secretName: {{ $name }}-admin
            optional: true
            defaultMode: 288 # 0440
            # Only this key: the root key passes through the same Secret.
            items: [{ key: token, path: token }]
        {{- end }}
        {{- if $hasSetup }}
        # Not the key: only a note by which `doctor` sees that its Secret still exists.
        - name: root-key-location
          secret:
            secretName: {{ $name }}-root-key
            optional: true
            items: [{ key: location, path: location }]
        {{- end }}
        - name: join
          {{- if $hasSetup }}
          projected:
            defaultMode: 288 # 0440
            # The last one wins: a bundle of the manual steps is soon used up.
            sources:
              - secret: { name: {{ include "tidegate.control.joinSecret" . | quote }}, optional: true }
              - secret: { name: {{ $name }}-setup-node, optional: true }
          {{- else }}
          secret:
            secretName: {{ include "tidegate.control.joinSecret" . | quote }}
            optional: true
            defaultMode: 288 # 0440
          {{- end }}
        {{- include "tidegate.volumes" $part | nindent 8 }}
  {{- include "tidegate.volumeClaimTemplates" $control.persistence | nindent 2 }}
{{- end }}
