{{/* A StatefulSet name over 52 characters makes the labels of its pods invalid. */}}
{{- define "coordd.name" -}}
{{ contains "coordd" .Release.Name | ternary .Release.Name (print .Release.Name "-coordd") | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "coordd.podDomain" -}}
{{ include "coordd.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "coordd.secretName" -}}
{{ .Values.auth.existingSecret | default (include "coordd.name" .) }}
{{- end }}

{{- define "coordd.selector" -}}
app.kubernetes.io/name: coordd
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "coordd.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "coordd.selector" . | nindent 2 }}
  app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}
