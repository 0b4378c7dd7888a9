{{- /* The relay runs in the console's pod, because 'coppice invite' and 'coppice run start' use its directory. */ -}}
{{- $part := dict "root" . "name" "console" "values" .Values.console }}
{{- $relay := dict "root" . "name" "relay" "values" .Values.relay }}
{{- $isTrial := include "coppice.hasPartners" . }}
{{- $host := ternary (print (include "coppice.name" .) "-relay") .Values.relay.host (not (empty $isTrial)) }}
{{- $type := ternary "ClusterIP" .Values.relay.service.type (not (empty $isTrial)) }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
spec:
  strategy: {type: Recreate} # one relay at a time
  selector:
    matchLabels: {{- include "coppice.selector" $part | nindent 6 }}
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
        - {name: work, emptyDir: {}}
        {{- if $host }}
        {{- include "coppice.coalition" . | nindent 8 }}
        {{- include "coppice.client" $relay | nindent 8 }}
        {{- end }}
      containers:
        - name: console
          command: [bash, -c, "trap exit TERM; sleep infinity & wait"]
          {{- include "coppice.container" $part | nindent 10 }}
            - {name: work, mountPath: /var/lib/coppice}
            {{- if $host }}
            - {name: coalition, mountPath: /var/lib/coppice/coalition{{ if $isTrial }}, subPath: coalition{{ end }}}
            {{- end }}
        {{- if $host }}
        - name: relay
          args: [relay, --name, "{{ $host }}:{{ .Values.relay.port }}", --port, "8443"]
          {{- include "coppice.health" . | nindent 10 }}
            - {name: relay, containerPort: 8443}
          {{- include "coppice.container" $relay | nindent 10 }}
            - {name: coalition, mountPath: /var/lib/coppice/coalition{{ if $isTrial }}, subPath: coalition{{ end }}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "coppice.metadata" (ternary (dict "root" . "name" "trial") $relay (not (empty $isTrial))) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep # partners trust the key in it
spec: {{- include "coppice.claim" $relay | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "coppice.metadata" $relay | nindent 2 }}
  {{- with .Values.relay.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ $type }}
  {{- if ne $type "ClusterIP" }}
  externalTrafficPolicy: Local # the relay limits clients by their addresses, so it must see them
  {{- end }}
  selector: {{- include "coppice.selector" $part | nindent 4 }}
  ports: [{name: relay, port: {{ .Values.relay.port }}, targetPort: relay}]
        {{- end }}
