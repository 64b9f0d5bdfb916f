apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "flymq.name" . }}
  {{- include "flymq.metadata" . | nindent 2 }}
spec:
  serviceName: {{ include "flymq.name" . }}-nodes
  replicas: {{ if include "flymq.survivor" . }}0{{ else }}{{ .Values.replicas }}{{ end }}
  # No node is ready before the cluster has formed.
  podManagementPolicy: Parallel
  {{- if include "flymq.rolls" . }}
  # With Parallel, a rolling update stops a pod while another is down. So it gets no pod, and the job of roll.yaml restarts them.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: 100000
  {{- end }}
  # A node gets its leaderships back before the next one stops.
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- include "flymq.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "flymq.selector" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "flymq.config" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      # Else the service "flymq" would add variables such as FLYMQ_PORT.
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- if include "flymq.accountAnnotations" . }}
      serviceAccountName: {{ include "flymq.name" . }}
      {{- end }}
      # More than shutdown.timeout_ms.
      terminationGracePeriodSeconds: 45
      {{- include "flymq.pod" . | nindent 6 }}
      {{- if eq .Values.antiAffinity "required" }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "flymq.selector" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "flymq.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: flymq
          {{- include "flymq.container" . | nindent 10 }}
          args:
            - --config=/etc/flymq/flymq.json
            - --cluster.address=$(POD_NAME).{{ include "flymq.domain" . }}:9093
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: FLYMQ_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: FLYMQ_CLUSTER_SECRET
              valueFrom:
                secretKeyRef:
                  name: {{ include "flymq.secret" . }}
                  key: cluster-secret
            # flymq-cli reads it too.
            - name: FLYMQ_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ include "flymq.secret" . }}
                  key: admin-password
            {{- /* Not in the ConfigMap: a pod of release 6035b765 that restarts during an upgrade would refuse these keys there. */}}
            {{- range $key, $value := dict "listen" "*:8081" "tls" (eq (include "flymq.registryScheme" .) "https") }}
            {{- if not (or (hasKey ($.Values.config.schemas | default dict) $key) (hasKey $.Values.config (print "schemas." $key))) }}
            - name: FLYMQ_SCHEMAS_{{ upper $key }}
              value: {{ quote $value }}
            {{- end }}
            {{- end }}
            {{- $tiering := .Values.tiering | default dict }}
            {{- $url := $tiering.url | default "" }}
            {{- $folder := "" }}
            {{- if $url }}
            {{- if $tiering.bucket }}
            {{- fail "tiering.url takes the place of tiering.bucket" }}
            {{- end }}
            - name: FLYMQ_TIERING_URL
              value: {{ quote $url }}
            {{- end }}
            {{- if hasPrefix "file://" $url }}
            {{- $folder = (urlParse $url).path }}
            {{- else if hasPrefix "azure://" $url }}
            - name: FLYMQ_TIERING_AZURE_ACCOUNT
              value: {{ required "azure:// needs tiering.account" $tiering.account | quote }}
            {{- with $tiering.endpoint }}
            - name: FLYMQ_TIERING_AZURE_ENDPOINT
              value: {{ quote . }}
            {{- end }}
            {{- range list "account-key" "sas-token" }}
            - name: FLYMQ_TIERING_AZURE_{{ replace "-" "_" . | upper }}
              valueFrom:
                secretKeyRef:
                  name: {{ required "azure:// needs tiering.existingSecret" $tiering.existingSecret | quote }}
                  key: {{ . }}
                  optional: true
            {{- end }}
            {{- else if or $url $tiering.bucket }}
            {{- if not (or $tiering.region $tiering.endpoint) }}
            {{- fail "A bucket of S3 needs tiering.region or tiering.endpoint" }}
            {{- end }}
            {{- if eq (empty $tiering.existingSecret) (empty $tiering.platformCredentials) }}
            {{- fail "A bucket of S3 needs either tiering.existingSecret or tiering.platformCredentials" }}
            {{- end }}
            {{- range $key := list "bucket" "region" "endpoint" "platformCredentials" }}
            {{- with get $tiering $key }}
            - name: FLYMQ_TIERING_S3_{{ snakecase $key | upper }}
              value: {{ quote . }}
            {{- end }}
            {{- end }}
            {{- if $tiering.existingSecret }}
            {{- range list "access-key-id" "secret-access-key" }}
            - name: FLYMQ_TIERING_S3_{{ replace "-" "_" . | upper }}
              valueFrom:
                secretKeyRef:
                  name: {{ quote $tiering.existingSecret }}
                  key: {{ . }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: kafka
              containerPort: 9092
            - name: schemas
              containerPort: 8081
            - name: cluster
              containerPort: 9093
            - name: metrics
              containerPort: 9094
            - name: health
              containerPort: 9095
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
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/flymq
            - name: config
              mountPath: /etc/flymq
            - name: tmp
              mountPath: /tmp
            {{- if .Values.tlsSecret }}
            - name: tls
              mountPath: /etc/flymq-tls
            {{- end }}
            {{- if $folder }}
            - name: bucket
              mountPath: {{ quote $folder }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "flymq.name" . }}
        - name: tmp
          emptyDir: {}
        {{- with .Values.tlsSecret }}
        - name: tls
          secret:
            secretName: {{ quote . }}
        {{- end }}
        {{- if $folder }}
        - name: bucket
          persistentVolumeClaim:
            claimName: {{ required "file:// needs tiering.existingClaim" $tiering.existingClaim | quote }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
