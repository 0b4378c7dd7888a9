{{/*
Most of these templates take a "part": a dict with root (the chart's context), name (such as aggregator) and values.
*/}}

{{/* The start of all names. Long ones end in a hash, so that they stay different. */}}
{{- define "coppice.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-coppice") (contains "coppice" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]*$" $name) -}}
{{- fail (printf "The release is named %s; it must start with a letter, and have only a-z, 0-9 and '-'." .Release.Name) -}}
{{- end -}}
{{- if gt (len $name) 40 }}{{ trunc 33 $name }}-{{ sha256sum $name | trunc 6 }}{{ else }}{{ $name }}{{ end -}}
{{- end }}

{{- define "coppice.bootstrap" -}}
{{ .Values.kafka.bootstrap | default (print (include "coppice.name" .) "-broker:9092") }}
{{- end }}

{{- define "coppice.registry" -}}
{{ .Values.kafka.registry | default (print "http://" (include "coppice.name" .) "-registry:8081") }}
{{- end }}

{{- define "coppice.selector" -}}
app.kubernetes.io/name: coppice
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .name }}
{{- end }}

{{- define "coppice.metadata" -}}
name: {{ include "coppice.name" .root }}-{{ .name }}{{ .suffix }}
namespace: {{ .root.Release.Namespace }}
labels:
  {{- include "coppice.selector" . | nindent 2 }}
  app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .root.Release.Service }}
{{- end }}

{{/* A pod up to its containers. It may have a list of volumes. */}}
{{- define "coppice.pod" -}}
{{- $all := .root.Values -}}
{{- $sharesClaim := and (include "coppice.hasPartners" .root) (regexMatch "^(console|run|partner-.)$" .name) -}}
metadata:
  labels: {{- include "coppice.selector" . | nindent 4 }}
    {{- if $sharesClaim }}
    app.kubernetes.io/part-of: {{ include "coppice.name" .root }}-trial
    {{- end }}
  {{- $annotations := deepCopy ($all.podAnnotations | default dict) }}
  {{- if or (not $all.kafka.bootstrap) (and (eq .name "page") (not $all.page.token)) }}
    {{- /* Programs read the keys only at their start, so new keys must replace their pods. */}}
    {{- $_ := set $annotations "checksum/keys" (include "coppice.keys" .root | sha256sum) }}
  {{- end }}
  {{- with $annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  enableServiceLinks: false
  automountServiceAccountToken: false
  {{- with $all.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  terminationGracePeriodSeconds: 40
  securityContext: {{ merge (dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault")) ($all.podSecurityContext | default dict) | toJson }}
  {{- with $all.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- with $all.nodeSelector }}
  nodeSelector: {{ toJson . }}
  {{- end }}
  {{- if $sharesClaim }}
  affinity: # the trial's claim allows only one node
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: {matchLabels: {app.kubernetes.io/part-of: {{ include "coppice.name" .root }}-trial}}
  {{- end }}
  {{- with $all.tolerations }}
  tolerations: {{ toJson . }}
  {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    {{- include "coppice.client" . | nindent 4 }}
{{- end }}

{{/* The volume with a part's client properties, if it has any. */}}
{{- define "coppice.client" -}}
{{- with include "coppice.clientSecret" . -}}
- {name: client-{{ $.name }}, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
{{- end }}
{{- end }}

{{/* A container without its command. It ends with its list of mounts. */}}
{{- define "coppice.container" -}}
{{- $all := .root.Values -}}
{{- $client := include "coppice.clientSecret" . -}}
{{- $env := dict "COPPICE_BOOTSTRAP" (include "coppice.bootstrap" .root) "COPPICE_REGISTRY" (include "coppice.registry" .root) "COPPICE_TOPIC_PREFIX" $all.kafka.topicPrefix -}}
{{- if $client }}{{ $_ := set $env "COPPICE_COMMAND_CONFIG" "/etc/coppice/client/client.properties" }}{{ end -}}
image: {{ print $all.image.repository ":" ($all.image.tag | default .root.Chart.AppVersion) | quote }}
imagePullPolicy: {{ $all.image.pullPolicy }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
resources: {{ toJson .values.resources }}
env:
  {{- range $name, $value := mergeOverwrite $env ($all.env | default dict) }}
  - {name: {{ quote $name }}, value: {{ ternary $value (toJson $value) (kindIs "string" $value) | toJson }}}
  {{- end }}
  {{- if eq .name "agent" }}
  - name: INDEX
    valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
  {{- end }}
volumeMounts:
  - {name: tmp, mountPath: /tmp}
  {{- if $client }}
  - {name: client-{{ .name }}, mountPath: /etc/coppice/client, readOnly: true}
  {{- end }}
{{- end }}

{{/* Probes from two checks, alive and ready. A busy machine needs seconds for an answer, and minutes for a start. */}}
{{- define "coppice.probes" -}}
startupProbe: { {{- .alive }}, timeoutSeconds: 10, periodSeconds: 2, failureThreshold: 150}
livenessProbe: { {{- .alive }}, timeoutSeconds: 10, periodSeconds: 20}
readinessProbe: { {{- .ready | default .alive }}, timeoutSeconds: 10, periodSeconds: 5}
{{- end }}

{{/* For programs with /health and /prometheus. It ends with its list of ports. */}}
{{- define "coppice.health" -}}
{{ include "coppice.probes" (dict "alive" "httpGet: {path: /health/liveness, port: metrics}" "ready" "httpGet: {path: /health/readiness, port: metrics}") }}
ports:
  - {name: metrics, containerPort: 8084}
{{- end }}

{{/* A service with one port, for a part that has port. */}}
{{- define "coppice.service" -}}
apiVersion: v1
kind: Service
metadata: {{- include "coppice.metadata" . | nindent 2 }}
spec:
  selector: {{- include "coppice.selector" . | nindent 4 }}
  ports: [{name: {{ .name }}, port: {{ .port }}}]
{{- end }}

{{/* The spec of a claim, for a part whose values have storage. */}}
{{- define "coppice.claim" -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ .values.storage }}}}
{{- with .root.Values.storageClass }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* "true" in a private trial. */}}
{{- define "coppice.hasPartners" -}}
{{ if and .Values.trial.agents .Values.trial.private }}true{{ end }}
{{- end }}

{{/* The volume with the relay's directory. A trial has its own, which also holds its partners. */}}
{{- define "coppice.coalition" -}}
- {name: coalition, persistentVolumeClaim: {claimName: {{ include "coppice.name" . }}-{{ if include "coppice.hasPartners" . }}trial{{ else }}relay{{ end }}}}
{{- end }}
