{{- $part := dict "root" . "name" "pruning-service" "values" .Values.pruningService }}
{{- $claim := .Values.pruningService.testData }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  strategy: {type: Recreate} # the claim may allow only one node
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
        {{- if $claim }}
        - {name: test-data, persistentVolumeClaim: {claimName: {{ quote $claim }}, readOnly: true}}
        {{- end }}
      containers:
        - name: pruning-service
          args:
            - pruning-service
            {{- if $claim }}
            - {{ print "--test-data=/data/" .Values.pruningService.testDataPath | quote }}
            {{- else if .Values.trial.agents }}
            - --test-data=/opt/coppice/data/mnist
            {{- end }}
          {{- include "coppice.health" . | nindent 10 }}
          {{- include "coppice.container" $part | nindent 10 }}
            {{- if $claim }}
            - {name: test-data, mountPath: /data, readOnly: true}
            {{- end }}
