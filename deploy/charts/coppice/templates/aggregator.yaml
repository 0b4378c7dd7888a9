{{- $part := dict "root" . "name" "aggregator" "values" .Values.aggregator }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  {{- if not (kindIs "invalid" .Values.aggregator.replicas) }}
  replicas: {{ .Values.aggregator.replicas }}
  {{- end }}
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
        - {name: state, emptyDir: {}} # it restores its state from the log
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "coppice.selector" $part | nindent 14 }}
      containers:
        - name: aggregator
          args: [aggregator]
          {{- include "coppice.health" . | nindent 10 }}
          {{- include "coppice.container" $part | nindent 10 }}
            - {name: state, mountPath: /var/lib/coppice/state}
