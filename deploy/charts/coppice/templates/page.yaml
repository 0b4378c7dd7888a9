{{- if .Values.page.enabled }}
{{- $part := dict "root" . "name" "page" "values" .Values.page "port" 8085 }}
{{- $token := .Values.page.token }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
        {{- if $token }}
        - {name: token, secret: {secretName: {{ quote $token }}, defaultMode: 0440}}
        {{- end }}
      containers:
        - name: page
          args: [page, --listen, 0.0.0.0, {{ if $token }}--token-file, /etc/coppice/page/token{{ else }}--no-token{{ end }}]
          {{- /* It answers only requests with its token or for its names. It opens its port once the log is there. */}}
          {{- include "coppice.probes" (dict "alive" "tcpSocket: {port: 8085}") | nindent 10 }}
          {{- include "coppice.container" $part | nindent 10 }}
            {{- if $token }}
            - {name: token, mountPath: /etc/coppice/page, readOnly: true}
            {{- end }}
---
{{ include "coppice.service" $part }}
{{- end }}
