{{/* The page's token and the broker's key, in base64, as JSON. They are those of the installed secret, or else new. */}}
{{- define "coppice.keys" -}}
{{- /* Templates share only the values, and all of them must get the same new keys. */ -}}
{{- if not .Values.madeKeys -}}
{{- $before := (lookup "v1" "Secret" .Release.Namespace (print (include "coppice.name" .) "-keys")).data | default dict -}}
{{- $token := get $before "token" | default (randAlphaNum 32 | b64enc) -}}
{{- $owner := get $before "owner.pem" | default (include "coppice.newKey" . | b64enc) -}}
{{- $_ := set .Values "madeKeys" (dict "token" $token "owner" $owner) -}}
{{- end -}}
{{ toJson .Values.madeKeys }}
{{- end }}

{{/* A private key and its certificate, for 'coppice broker --key'. */}}
{{- define "coppice.newKey" -}}
{{- $broker := print (include "coppice.name" .) "-broker" -}}
{{- $names := list $broker (print $broker "." .Release.Namespace) (print $broker "." .Release.Namespace ".svc") -}}
{{- $own := genSelfSignedCertWithKey "owner" (list "127.0.0.1") $names 3650 (genPrivateKey "ecdsa") -}}
{{- /* Helm writes the key as SEC 1, but Kafka reads only PKCS #8. For the curve P-256, that adds a constant header. */ -}}
{{- $sec1 := regexReplaceAll "-----.*-----|\n" $own.Key "" | b64dec -}}
-----BEGIN PRIVATE KEY-----
{{ print (b64dec "MIGTAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBHk=") $sec1 | b64enc | wrapWith 64 "\n" }}
-----END PRIVATE KEY-----
{{ $own.Cert }}
{{- end }}

{{/* The secret with a part's client properties; empty if it needs none. */}}
{{- define "coppice.clientSecret" -}}
{{- if .root.Values.kafka.bootstrap -}}
{{ .values.clientProperties | default .root.Values.kafka.clientProperties }}
{{- else if not (regexMatch "^(registry|partner-.)$" .name) -}}
{{ include "coppice.name" .root }}-keys
{{- end -}}
{{- end }}
