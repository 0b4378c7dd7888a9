{{- if .Values.page.enabled }}
{{- $part := dict "root" . "name" "page" "values" .Values.page "port" 8085 }}
{{- $token := .Values.page.token | default (print (include "coppice.name" .) "-keys") }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
        - {name: token, secret: {secretName: {{ quote $token }}, defaultMode: 0440}}
      containers:
        - name: page
          args: [page, --listen, 0.0.0.0, --token-file, /etc/coppice/page/token]
          {{- /* It answers only requests with its token. It opens its port once the log is there. */}}
          {{- include "coppice.probes" (dict "alive" "tcpSocket: {port: 8085}") | nindent 10 }}
          {{- include "coppice.container" $part | nindent 10 }}
            - {name: token, mountPath: /etc/coppice/page, readOnly: true}
---
{{ include "coppice.service" $part }}
{{- end }}
