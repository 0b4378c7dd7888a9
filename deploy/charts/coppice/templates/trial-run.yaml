{{- if .Values.trial.agents }}
{{- $name := include "coppice.name" . }}
{{- $part := dict "root" . "name" "run" "values" .Values.console }}

{{- /* A run never changes. So it keeps its number of expected agents when the trial grows. */}}
{{- $before := dig "data" "run.yaml" "" (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-run")) | fromYaml }}
{{- $id := toString .Values.trial.run.run }}
{{- $exists := eq $id (toString $before.run) }}
{{- $expected := ternary (dig "agents" "expected" 0 $before) .Values.trial.agents $exists }}
{{- $run := dict "agents" (dict "expected" $expected) "privacy" .Values.trial.private }}
{{- $run = mergeOverwrite $run (deepCopy .Values.trial.run) }}
{{- if and $exists (ne (toYaml $run) (toYaml $before)) }}
{{- fail (printf "The settings of run %s have changed, but a run never changes: set trial.run.run to a new name." $id) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "coppice.metadata" $part | nindent 2 }}
data:
  run.yaml: | {{- toYaml $run | nindent 4 }}
  {{- if .Values.trial.private }}
  make-partners: | {{- .Files.Get "files/make-partners" | nindent 4 }}
  {{- end }}
---
# Starts the run, or says that it exists. A job cannot be changed, so each revision has its own.
apiVersion: batch/v1
kind: Job
metadata: {{- include "coppice.metadata" (merge (dict "suffix" (print "-" .Release.Revision)) $part) | nindent 2 }}
spec:
  template:
    {{- include "coppice.pod" $part | nindent 4 }}
        {{- if .Values.trial.private }}
        {{- include "coppice.coalition" . | nindent 8 }}
        {{- end }}
        - {name: run, configMap: {name: {{ $name }}-run}}
      restartPolicy: Never
      initContainers:
        {{- if .Values.trial.private }}
        - name: invite
          workingDir: /trial
          command:
            - bash
            - -c
            - >-
              trap exit TERM; bash /etc/coppice/run/make-partners . partner-{a,b,c} &&
              for name in partner-{a,b,c}; do until [ -e $name/home/consent.json ]; do sleep 1; done; done
          {{- include "coppice.container" $part | nindent 10 }}
            - {name: run, mountPath: /etc/coppice/run, readOnly: true}
            - {name: coalition, mountPath: /trial}
        {{- end }}
        {{- if not .Values.kafka.registry }}
        - name: wait
          command: [bash, -c, "trap exit TERM; until (: <>/dev/tcp/{{ $name }}-registry/8081{{ if not .Values.kafka.bootstrap }} <>/dev/tcp/{{ $name }}-broker/9092{{ end }}) 2>/dev/null; do sleep 1; done"]
          {{- include "coppice.container" $part | nindent 10 }}
        {{- end }}
      containers:
        - name: run
          args: [run, start, --file, /etc/coppice/run/run.yaml, --if-absent]
          {{- include "coppice.container" $part | nindent 10 }}
            - {name: run, mountPath: /etc/coppice/run, readOnly: true}
            {{- if .Values.trial.private }}
            - {name: coalition, mountPath: /var/lib/coppice/coalition, subPath: coalition}
            {{- end }}
{{- end }}
