{{/*
The data of the Secret, as YAML. Random values are drawn once for each rendering, so that the
Secret and its checksum agree. The cluster secret keeps the checksum from revealing a weak password.
*/}}
{{- define "coordd.authData" -}}
{{- if not (hasKey . "coorddAuth") }}
{{- $current := (lookup "v1" "Secret" .Release.Namespace (include "coordd.secretName" .)).data | default dict }}
{{- $password := get $current "password" }}
{{- $secret := get $current "cluster-secret" }}
{{- if not .Values.auth.existingSecret }}
{{- $password = coalesce (b64enc .Values.auth.password) $password (randAlphaNum 32 | b64enc) }}
{{- $secret = coalesce $secret (randAlphaNum 48 | b64enc) }}
{{- end }}
{{- $_ := set . "coorddAuth" (dict "password" $password "cluster-secret" $secret) }}
{{- end }}
{{- toYaml .coorddAuth }}
{{- end }}
