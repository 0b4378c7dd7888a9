{{- /* What values.schema.json cannot say, or only with a pattern that nobody can read. */ -}}
{{- with .Values.kafka }}
  {{- if and .bootstrap (not (regexMatch `^[^\s,/]+:\d+(, *[^\s,/]+:\d+)*$` .bootstrap)) }}
    {{- fail (printf "kafka.bootstrap is %s; write it as HOST:PORT, and separate brokers by commas." .bootstrap) }}
  {{- end }}
  {{- if and .registry (not (regexMatch `^https?://\S+$` .registry)) }}
    {{- fail (printf "kafka.registry is %s; it must start with http:// or https://." .registry) }}
  {{- end }}
  {{- if not (regexMatch `^[\w.-]{1,64}$` .topicPrefix) }}
    {{- fail (printf "kafka.topicPrefix is '%s'; it must be 1 to 64 letters, digits, '.', '_', '-'." .topicPrefix) }}
  {{- end }}
{{- end }}
{{- range list "kafka" "aggregator" "pruningService" "relay" "page" "console" }}
  {{- if and (get $.Values .).clientProperties (not $.Values.kafka.bootstrap) }}
    {{- fail (printf "%s.clientProperties needs kafka.bootstrap: the broker of the chart has its own key." .) }}
  {{- end }}
{{- end }}
{{- with .Values.relay.host }}
  {{- if not (regexMatch `^[a-zA-Z0-9]([a-zA-Z0-9.-]*[a-zA-Z0-9])?$` .) }}
    {{- fail (printf "relay.host is %s; write it like fl.example.org, and the port as relay.port." .) }}
  {{- end }}
{{- end }}
{{- with .Values.pruningService }}
  {{- if and .testDataPath (not .testData) }}
    {{- fail "pruningService.testDataPath needs pruningService.testData, the claim that it is in." }}
  {{- end }}
{{- end }}
{{- with .Values.trial }}
  {{- if and .private .agents (ne (int .agents) 3) }}
    {{- fail (printf "trial.agents is %d; a private trial has 3 partners, so take 3, or set trial.private=false." (int .agents)) }}
  {{- end }}
  {{- if and .private .agents $.Values.relay.host }}
    {{- fail "relay.host is for real partners, who must not share a coalition with those of a private trial: set trial.agents=0." }}
  {{- end }}
  {{- if hasKey .run "privacy" | and (not (and .private (kindIs "map" .run.privacy))) }}
    {{- fail "trial.run.privacy takes only the settings of a private run; trial.private switches privacy on and off." }}
  {{- end }}
{{- end }}
