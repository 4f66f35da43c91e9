# Edge gateways. Each pod joins under its own name, and caches its configuration as long as it exists.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tidegate-edge
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: tidegate-edge
  template:
    metadata:
      labels:
        app.kubernetes.io/name: tidegate-edge
    spec:
      serviceAccountName: tidegate-edge
      enableServiceLinks: false
      # TIDEGATE_DRAIN_DELAY, 30 s for requests in flight, and some reserve.
      terminationGracePeriodSeconds: 75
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
              app.kubernetes.io/name: tidegate-edge
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: tidegate-edge
      containers:
        - name: edge
          image: tidegate
          command: [tidegate-edge]
          env:
            - name: TIDEGATE_DATA_DIR
              value: /var/lib/tidegate
            - name: TIDEGATE_EDGE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: TIDEGATE_JOIN
              value: /etc/tidegate/edge.join
            - name: TIDEGATE_HTTP
              value: 0.0.0.0:8082
            - name: TIDEGATE_TECHNICAL
              value: 0.0.0.0:18082
            # One thread for each requested core, not for each core of the machine.
            - name: TIDEGATE_WORKERS
              valueFrom:
                resourceFieldRef:
                  resource: requests.cpu
            # Networks of proxies in front, such as an ingress controller. X-Forwarded-For is ignored from others.
            - name: TIDEGATE_TRUSTED_PROXIES
              value: ""
            # Tells backends the client's address, and the scheme, host and port that it has called.
            - name: TIDEGATE_FORWARDED_HEADERS
              value: x-forwarded-for,x-forwarded-proto,x-forwarded-host,x-forwarded-port
            # Other API servers to which discovery may send a token file.
            - name: TIDEGATE_DISCOVERY_TOKEN_URLS
              value: ""
            # Time for load balancers to notice: most need three failed checks, 10 s apart.
            - name: TIDEGATE_DRAIN_DELAY
              value: 30s
          ports:
            - name: http
              containerPort: 8082
            - name: technical
              containerPort: 18082
          livenessProbe:
            httpGet:
              port: technical
              path: /health/live
          readinessProbe:
            httpGet:
              port: technical
              path: /health/ready
            periodSeconds: 2
            # Longer than TIDEGATE_DRAIN_DELAY, because a stopping pod still gets traffic from load balancers.
            failureThreshold: 20
          resources:
            requests:
              cpu: "1"
              memory: 256Mi
            limits:
              memory: 2Gi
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
        - name: data
          emptyDir: {}
        - name: join
          secret:
            secretName: tidegate-edge
            defaultMode: 0440
---
apiVersion: v1
kind: Service
metadata:
  name: tidegate-edge
spec:
  type: LoadBalancer
  # Preserves the addresses of clients.
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: tidegate-edge
  ports:
    - name: http
      port: 80
      targetPort: http
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tidegate-edge
spec:
  maxUnavailable: 1
  # A pod that never became ready must not block the draining of its machine.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: tidegate-edge
