# One FlyMQ broker, durable, for clients inside the cluster: flymq.default.svc.cluster.local:9092.
# docs/install.md says how to build the image.
# Change the image, the namespace in FLYMQ_ADVERTISED_LISTENERS, the resources and the size of the volume.
apiVersion: v1
kind: Service
metadata:
  name: flymq
  labels:
    app.kubernetes.io/name: flymq
spec:
  # Headless: the name is the pod's own address.
  clusterIP: None
  # Clients are told the pod's name, and no other broker has its partitions. So the name stays while the broker is not ready, for its clients and for whoever mends it.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: flymq
  ports:
    - name: kafka
      port: 9092
    - name: metrics
      port: 9094
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flymq
  labels:
    app.kubernetes.io/name: flymq
spec:
  serviceName: flymq
  # More would be separate brokers. deploy/helm/flymq runs a cluster.
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flymq
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flymq
      # For a Prometheus that finds pods by these annotations. A PodMonitor names the port "metrics" instead.
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9094"
        prometheus.io/path: /metrics
    spec:
      # Else a service called "flymq" puts variables such as FLYMQ_PORT into the container, which are no keys of the broker's.
      enableServiceLinks: false
      # More than shutdown.timeout_ms, so that the broker ends by itself and the next start need not recover.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
      containers:
        - name: flymq
          image: flymq:0.2.0
          env:
            - name: FLYMQ_DATA_DIR
              value: /var/lib/flymq
            - name: FLYMQ_LISTENERS
              value: clients=*:9092
            - name: FLYMQ_ADVERTISED_LISTENERS
              value: clients=flymq-0.flymq.default.svc.cluster.local:9092
            # Without authentication (security.protocols) a NetworkPolicy has to say who may connect.
            - name: FLYMQ_SECURITY_ALLOW_ANONYMOUS
              value: "true"
            - name: FLYMQ_SECURITY_ALLOW_ANONYMOUS_MONITORING
              value: 'true'
            # The image asks for passwords otherwise.
            - name: FLYMQ_SECURITY_PROTOCOLS
              value: clients=PLAINTEXT
            # The kubelet asks from outside the pod.
            - name: FLYMQ_HEALTH_LISTEN
              value: "*:9095"
            # So does Prometheus. The page names topics and groups, and has no authentication either.
            - name: FLYMQ_OBSERVABILITY_METRICS_LISTEN
              value: "*:9094"
            - name: FLYMQ_LOGGING_FORMAT
              value: json
          ports:
            - name: kafka
              containerPort: 9092
            - name: health
              containerPort: 9095
            - name: metrics
              containerPort: 9094
          livenessProbe:
            httpGet:
              path: /live
              port: 9095
            initialDelaySeconds: 10
            periodSeconds: 10
          readinessProbe:
            httpGet:
              path: /ready
              port: 9095
            initialDelaySeconds: 5
            periodSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
            limits:
              memory: 2Gi
          volumeMounts:
            - name: data
              mountPath: /var/lib/flymq
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 20Gi
