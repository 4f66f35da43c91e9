# Three nodes of the control plane. Each keeps its name and its volume.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidegate-control
spec:
  replicas: 3
  serviceName: tidegate-control
  # A node becomes ready only when it is added to the cluster, so the nodes must not wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: tidegate-control
  template:
    metadata:
      labels:
        app.kubernetes.io/name: tidegate-control
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: tidegate-control
        # Two nodes on one machine would fail together, and with them the majority. On a single machine all may run together.
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: tidegate-control
      containers:
        - name: control
          image: tidegate
          command:
            - sh
            - -c
            # The first pod creates the cluster if there is no join bundle yet. All others join with the bundle, and so does the
            # first pod if it has lost its volume.
            - |
              trap exit TERM
              if [ "$POD_NAME" = tidegate-control-0 ] && [ ! -e "$TIDEGATE_JOIN" ]; then
                unset TIDEGATE_JOIN
                export TIDEGATE_BOOTSTRAP=true
              fi
              until [ -e "${TIDEGATE_JOIN:-/}" ] || [ -e "$TIDEGATE_DATA_DIR/node.json" ]; do
                echo "waiting for the Secret tidegate-node"
                sleep 5
              done
              exec tidegate-control
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: TIDEGATE_DATA_DIR
              value: /var/lib/tidegate
            - name: TIDEGATE_GRPC
              value: 0.0.0.0:7400
            - name: TIDEGATE_RAFT
              value: 0.0.0.0:7401
            - name: TIDEGATE_REST
              value: 0.0.0.0:8083
            - name: TIDEGATE_ADVERTISE
              value: $(POD_NAME).tidegate-control.$(POD_NAMESPACE).svc
            - name: TIDEGATE_HOSTS
              value: tidegate,tidegate.$(POD_NAMESPACE),tidegate.$(POD_NAMESPACE).svc,tidegate.$(POD_NAMESPACE).svc.cluster.local
            - name: TIDEGATE_JOIN
              value: /etc/tidegate/node.join
            # For `kubectl exec tidegate-control-0 -- tidegate …`.
            - name: TIDEGATE_SERVER
              value: localhost
            - name: TIDEGATE_CA
              value: /var/lib/tidegate/ca.pem
            - name: TIDEGATE_TOKEN_FILE
              value: /var/lib/tidegate/admin-token
          ports:
            - name: grpc
              containerPort: 7400
            - name: raft
              containerPort: 7401
            - name: rest
              containerPort: 8083
          # There is no liveness probe: a broken node exits by itself, and killing a slow one makes it worse.
          readinessProbe:
            httpGet:
              scheme: HTTPS
              port: rest
              path: /health/ready
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
            limits:
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/tidegate
            - name: join
              mountPath: /etc/tidegate
      volumes:
        - name: join
          secret:
            secretName: tidegate-node
            optional: true
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
---
# DNS names of the nodes, for each other and for edges. They are needed before a node is ready.
apiVersion: v1
kind: Service
metadata:
  name: tidegate-control
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: tidegate-control
  ports:
    - name: grpc
      port: 7400
    - name: raft
      port: 7401
---
# Any ready node: for operators, pipelines and Prometheus.
apiVersion: v1
kind: Service
metadata:
  name: tidegate
spec:
  selector:
    app.kubernetes.io/name: tidegate-control
  ports:
    - name: grpc
      port: 7400
      targetPort: grpc
    - name: rest
      port: 8083
      targetPort: rest
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tidegate-control
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: tidegate-control
