{{- if .Values.trial.agents }}
{{- $before := (lookup "v1" "Secret" .Release.Namespace (print (include "coppice.name" .) "-trial-keys")).data | default dict }}
{{- $names := list "partner-a" "partner-b" "partner-c" }}
{{- range until 20 }}{{ $names = append $names (print "agent-" .) }}{{ end }}
# The keys of all partners, and of all agents that a trial may get. In a real run, nobody has them all.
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
