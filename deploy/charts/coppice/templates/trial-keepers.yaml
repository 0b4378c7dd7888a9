{{- if and .Values.trial.agents .Values.trial.private }}
{{- range $letter := list "a" "b" "c" }}
{{- $part := dict "root" $ "name" (print "keeper-" $letter) "values" $.Values.trial.keeper "agents" 0 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ include "coppice.name" $ }}-{{ $part.name }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
        - {name: keys, secret: {secretName: {{ include "coppice.name" $ }}-trial-keys, defaultMode: 0440}}
      initContainers: {{- include "coppice.lists" $part | nindent 8 }}
      containers:
        - name: keeper
          args:
            - keeper
            - --partner=partner-{{ $letter }}
            - --key-file=/etc/coppice/partner.pem
            - --partners=/tmp/partners/partners.txt
            - --directory=/var/lib/coppice/memory/keeper
          {{- include "coppice.health" $ | nindent 10 }}
          {{- include "coppice.container" $part | nindent 10 }}
            - {name: keys, mountPath: /etc/coppice/partner.pem, subPath: partner-{{ $letter }}.pem, readOnly: true}
            - {name: memory, mountPath: /var/lib/coppice/memory}
  volumeClaimTemplates:
    - metadata: {name: memory}
      spec: {{- include "coppice.claim" $part | nindent 8 }}
{{- end }}
{{- end }}
