apiVersion: v1
kind: Service
metadata:
  name: {{ include "coordd.name" . }}
  {{- include "coordd.metadata" . | nindent 2 }}
spec:
  # A client's connections share a pod, so that its PUBLISH cannot overtake its SUBSCRIBE.
  sessionAffinity: ClientIP
  sessionAffinityConfig:
    clientIP: {timeoutSeconds: 86400}
  selector:
    {{- include "coordd.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 9379, targetPort: http}
    {{- if .Values.sentinel }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
    {{- if (.Values.dns).enabled }}
    - {name: dns, port: 53, targetPort: dns, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coordd.name" . }}-headless
  {{- include "coordd.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # Pods must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "coordd.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: peer, port: 16379, targetPort: peer}
