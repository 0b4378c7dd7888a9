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
          args: [broker, --name, {{ $name }}.{{ .Release.Namespace }}.svc, --dir, /var/lib/coppice/data/log]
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
{{- end }}
