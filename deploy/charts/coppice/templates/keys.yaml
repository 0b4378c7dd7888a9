{{- $keys := include "coppice.keys" . | fromJson }}
# What keeps other pods out of the chart's broker, and out of the page. The log does not depend on these keys.
apiVersion: v1
kind: Secret
metadata: {{- include "coppice.metadata" (dict "root" . "name" "keys") | nindent 2 }}
data:
  token: {{ $keys.token }}
  owner.pem: {{ $keys.owner }}
  client.properties: {{ .Files.Get "files/client.properties" | b64enc }}
