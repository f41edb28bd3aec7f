{{- if not .Values.auth.existingSecret }}
{{- $current := (lookup "v1" "Secret" .Release.Namespace (include "coordd.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "coordd.name" . }}
  {{- include "coordd.metadata" . | nindent 2 }}
  annotations:
    # Outlives the release, as the volumes do.
    helm.sh/resource-policy: keep
data:
  password: {{ coalesce (b64enc .Values.auth.password) (get $current "password") (randAlphaNum 32 | b64enc) | quote }}
  cluster-secret: {{ coalesce (get $current "cluster-secret") (randAlphaNum 48 | b64enc) | quote }}
{{- end }}
