{{- if not .Values.auth.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "coordd.name" . }}
  {{- include "coordd.metadata" . | nindent 2 }}
  annotations:
    # Outlives the release, as the volumes do.
    helm.sh/resource-policy: keep
data:
  {{- include "coordd.authData" . | nindent 2 }}
{{- end }}
