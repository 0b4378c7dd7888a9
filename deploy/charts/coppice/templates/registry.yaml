{{- if not .Values.kafka.registry }}
{{- $part := dict "root" . "name" "registry" "values" .Values.registry "port" 8081 }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
      containers:
        - name: registry
          args: [registry, --host, 0.0.0.0]
          {{- include "coppice.probes" (dict "alive" "httpGet: {path: /subjects, port: 8081}") | nindent 10 }}
          {{- include "coppice.container" $part | nindent 10 }}
---
{{ include "coppice.service" $part }}
{{- end }}
