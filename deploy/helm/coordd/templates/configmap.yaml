{{- $name := include "coordd.name" . }}
{{- $domain := include "coordd.podDomain" . }}
{{- /* With self-repair, bootstrap waits for all pods, so they agree on the nine initial voters. */}}
{{- if and (gt (int .Values.replicaCount) 9) (not (and .Values.replicasPerGroup .Values.selfRepair)) }}
{{- fail "a replicaCount above 9 needs replicasPerGroup and selfRepair" }}
{{- end }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $running (lt (int .Values.replicaCount) (int $running.status.readyReplicas)) }}
{{- if or (eq (toString .Values.rbac) "false") (not (contains "STATEFULSET_NAME" (toJson $running.spec.template))) }}
{{- fail "these pods cannot leave the cluster by themselves: run \"coordd cluster remove\" for those that go, and wait until they are not ready; or first upgrade with rbac=true and the present replicaCount" }}
{{- end }}
{{- end }}
{{- $peers := list }}
{{- range until (int .Values.replicaCount) }}
{{- $peers = append $peers (printf "%s-%d.%s:16379" $name . $domain) }}
{{- end }}
# Running nodes do not need these settings. In the pod template, a change would restart them all.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-bootstrap
  {{- include "coordd.metadata" . | nindent 2 }}
data:
  COORDD_BOOTSTRAP_EXPECT: {{ min 9 .Values.replicaCount | quote }}
  COORDD_JOIN: {{ join "," $peers | quote }}
  COORDD_GROUPS: {{ int .Values.groups | quote }}
