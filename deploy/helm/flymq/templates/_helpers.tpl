{{/* Kubernetes appends 11 characters to a StatefulSet's name for a label of at most 63. */}}
{{- define "flymq.name" -}}
{{ ternary .Release.Name (printf "%s-flymq" .Release.Name) (contains "flymq" .Release.Name) | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "flymq.secret" -}}
{{ .Values.existingSecret | default (include "flymq.name" .) }}
{{- end }}

{{/* What follows a pod's name in its host name. */}}
{{- define "flymq.domain" -}}
{{ include "flymq.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "flymq.selector" -}}
app.kubernetes.io/name: flymq
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Ends within the labels, so that more can follow. */}}
{{- define "flymq.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "flymq.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The next four have defaults of their own, because "helm upgrade --reuse-values" ignores new ones in values.yaml. */}}

{{/* The number of the voter to recover from; empty if there is none. */}}
{{- define "flymq.survivor" -}}
{{- $node := dig "node" -1 (.Values.recover | default dict) | int }}
{{- if ge $node 0 }}{{ $node }}{{ end }}
{{- end }}

{{- define "flymq.accountAnnotations" -}}
{{- with dig "annotations" dict (.Values.serviceAccount | default dict) }}{{ toYaml . }}{{ end }}
{{- end }}

{{- define "flymq.rolls" -}}
{{- if dig "enabled" true (.Values.roll | default dict) }}yes{{ end }}
{{- end }}

{{/* What the pods of nodes and jobs have in common. */}}
{{- define "flymq.pod" -}}
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- $ids := .Values.podSecurityContext | default (dict "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001) }}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- range $key, $value := $ids }}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $context $key $value }}{{ end }}
{{- end }}
securityContext: {{ toJson $context }}
{{- end }}

{{- define "flymq.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: ["ALL"]
{{- end }}

{{/* Nothing here depends on the number of pods, so a further pod restarts no other. */}}
{{- define "flymq.defaults" -}}
data_dir: /var/lib/flymq
listeners:
  clients: "*:9092"
cluster:
  nodes:
    {{- range until 3 }}
    "{{ . }}": {{ include "flymq.name" $ }}-{{ . }}.{{ include "flymq.domain" $ }}:9093
    {{- end }}
security:
  allow_anonymous_monitoring: true
  protocols:
    clients: {{ if .Values.tlsSecret }}SASL_SSL{{ else }}SASL_PLAINTEXT{{ end }}
  {{- if .Values.tlsSecret }}
  tls:
    certificate_file: /etc/flymq-tls/tls.crt
    key_file: /etc/flymq-tls/tls.key
  {{- end }}
health:
  listen: "*:9095"
observability:
  metrics:
    listen: "*:9094"
logging:
  format: json
{{- end }}

{{- define "flymq.config" -}}
{{ mergeOverwrite (include "flymq.defaults" . | fromYaml) .Values.config | toPrettyJson }}
{{- end }}

{{/* The schema registry has TLS wherever the nodes have a certificate. */}}
{{- define "flymq.registryScheme" -}}
{{- $config := include "flymq.config" . | fromJson }}
{{- if dig "schemas" "tls" (dig "security" "tls" "certificate_file" "" $config) $config }}https{{ else }}http{{ end }}
{{- end }}
