{{- if include "coppice.hasPartners" . }}
{{- range $name := list "partner-a" "partner-b" "partner-c" }}
{{- $part := dict "root" $ "name" $name "values" $.Values.trial.partner }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  strategy: {type: Recreate} # a partner must not run twice
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
        {{- include "coppice.coalition" $ | nindent 8 }}
      containers:
        # The job that starts the run writes these files. The list of keys and the options answer all questions.
        - name: partner
          workingDir: /trial/{{ $name }}
          command:
            - bash
            - -c
            - >-
              trap exit TERM; until [ -e partners.json ]; do sleep 1; done;
              exec coppice join invitation --dir home --data digits --partners partners.json --trust-operator --max-epsilon none
          {{- include "coppice.container" $part | nindent 10 }}
            - {name: coalition, mountPath: /trial/{{ $name }}, subPath: {{ $name }}}
{{- end }}
{{- end }}
