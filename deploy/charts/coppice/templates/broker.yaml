{{- if not .Values.kafka.bootstrap }}
{{- $part := dict "root" . "name" "broker" "values" .Values.broker "port" 9092 }}
{{- $name := print (include "coppice.name" .) "-broker" }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ $name }}
  podManagementPolicy: Parallel # otherwise a pod that fails would block the upgrade that mends it
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
      containers:
        - name: broker
          # In a subdirectory, because Kafka refuses a volume's lost+found.
          args: [broker, --name, {{ $name }}.{{ .Release.Namespace }}.svc, --dir, /var/lib/coppice/data/log, --key, /etc/coppice/client/owner.pem]
          {{- include "coppice.probes" (dict "alive" "tcpSocket: {port: 9092}") | nindent 10 }}
          {{- include "coppice.container" $part | nindent 10 }}
            - {name: data, mountPath: /var/lib/coppice/data}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "coppice.claim" $part | nindent 8 }}
---
# It has an address of its own, so clients need no new look-up after a restart.
{{ include "coppice.service" $part }}
  publishNotReadyAddresses: true
{{- if .Values.relay.host }}
---
# The key protects the log on every cluster. Where policies are enforced, other pods cannot even connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: coppice, app.kubernetes.io/instance: {{ .Release.Name }}}
    matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [broker, registry]}]
  ingress:
    - from: [{podSelector: {matchLabels: {app.kubernetes.io/instance: {{ .Release.Name }}}}}]
{{- end }}
{{- end }}
