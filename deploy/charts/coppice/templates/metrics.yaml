{{- if .Values.podMonitor.enabled }}
{{- $part := dict "root" . "name" "metrics" }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "coppice.metadata" $part | nindent 2 }}
    {{- with .Values.podMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: coppice
      app.kubernetes.io/instance: {{ .Release.Name }}
  podMetricsEndpoints:
    - port: metrics
      path: /prometheus
      relabelings:
        # Alerts and dashboard know a program by its job, such as aggregator.
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_container_name], targetLabel: job}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "coppice.metadata" $part | nindent 2 }}
    {{- with .Values.podMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec: {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
