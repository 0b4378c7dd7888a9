{{- if and .Values.trial.agents (not .Values.trial.private) }}
{{- $before := (lookup "v1" "Secret" .Release.Namespace (print (include "coppice.name" .) "-trial-keys")).data | default dict }}
{{- $names := list }}
{{- range until 20 }}{{ $names = append $names (print "agent-" .) }}{{ end }}
# The keys of all agents that an open trial may get.
apiVersion: v1
kind: Secret
metadata:
  {{- include "coppice.metadata" (dict "root" . "name" "trial-keys") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep # as long as the log, whose runs name them
data:
  {{- range $names }}
  {{ . }}.pem: {{ get $before (print . ".pem") | default (genPrivateKey "ed25519" | b64enc) }}
  {{- end }}
{{- end }}
