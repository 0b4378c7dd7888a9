{{- if and .Values.trial.agents (not .Values.trial.private) }}
{{- $part := dict "root" . "name" "agent" "values" .Values.trial.agent }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  replicas: {{ .Values.trial.agents }}
  serviceName: {{ include "coppice.name" . }}-agent
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
        - {name: keys, secret: {secretName: {{ include "coppice.name" . }}-trial-keys, defaultMode: 0440}}
      containers:
        # The pod's number gives the agent its name, its key and its part of the data.
        - name: agent
          args:
            - agent
            - --id=agent-$(INDEX)
            - --key-file=/etc/coppice/agent.pem
            - --data=/opt/coppice/data/mnist
            - --partition=dirichlet:0.5
            - --partition-index=$(INDEX)
            - --partition-count=20
            - --partition-seed=1
          {{- include "coppice.health" . | nindent 10 }}
          {{- include "coppice.container" $part | nindent 10 }}
            - {name: keys, mountPath: /etc/coppice/agent.pem, subPathExpr: agent-$(INDEX).pem, readOnly: true}
{{- end }}
