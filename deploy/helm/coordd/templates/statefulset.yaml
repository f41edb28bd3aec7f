{{- $name := include "coordd.name" . }}
{{- $domain := include "coordd.podDomain" . }}
{{- $service := print $name "." .Release.Namespace }}
{{- $tls := .Values.tls.existingSecret }}
{{- $scheme := empty $tls | ternary "HTTP" "HTTPS" }}
{{- $rbac := ne (toString .Values.rbac) "false" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "coordd.metadata" . | nindent 2 }}
spec:
  serviceName: {{ $name }}-headless
  replicas: {{ .Values.replicaCount }}
  # No pod is ready until a majority runs.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels:
      {{- include "coordd.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "coordd.selector" . | nindent 8 }}
      annotations:
        # Nodes read the Secret at startup, so a change has to restart them.
        checksum/auth: {{ include "coordd.authData" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ int (.Values.terminationGracePeriodSeconds | default 3600) }}
      {{- if $rbac }}
      serviceAccountName: {{ $name }}
      {{- end }}
      automountServiceAccountToken: {{ $rbac }}
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels:
                    {{- include "coordd.selector" $ | nindent 20 }}
            {{- end }}
        {{- end }}
      containers:
        - name: coordd
          image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - serve
            {{- if $tls }}
            - --addr=0.0.0.0:0
            - --tls-port=6379
            - --tls-cert-file=/etc/coordd/tls/tls.crt
            - --tls-key-file=/etc/coordd/tls/tls.key
            - --tls-auth-clients=no
            - --http-tls=yes
            {{- else }}
            - --addr=0.0.0.0:6379
            {{- end }}
            - --advertise=$(POD_NAME).{{ $domain }}:6379
            - --peer-addr=0.0.0.0:16379
            - --peer-advertise=$(POD_NAME).{{ $domain }}:16379
            - --http-addr=0.0.0.0:9379
            - --http-hosts={{ $name }},{{ $service }},{{ $service }}.svc,{{ $service }}.svc.{{ .Values.clusterDomain }}
            {{- if gt (int .Values.groups) 1 }}
            - --cluster-port=6380
            {{- end }}
            {{- if .Values.sentinel }}
            - --sentinel-port=26379
            {{- end }}
            {{- if (.Values.dns).enabled }}
            - --dns-addr=0.0.0.0:8653
            - {{ print "--dns-prefix=" (.Values.dns.prefix | default "svc:") | quote }}
            {{- end }}
            {{- if .Values.oneAddress }}
            - --report-role=master
            - --cluster-enabled=no
            {{- end }}
            {{- with .Values.replicasPerGroup }}
            - --replicas={{ . }}
            {{- end }}
            - --self-repair={{ .Values.selfRepair | ternary "yes" "no" }}
            - --cluster-secret-file=/etc/coordd/auth/cluster-secret
            - --requirepass-file=/etc/coordd/auth/password
            - --log-format=json
            {{- if .Values.backup.existingClaim }}
            - --backup-dir=/backups
            - {{ print "--backup-interval=" .Values.backup.interval | quote }}
            - --backup-keep={{ int .Values.backup.keep }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          envFrom:
            - configMapRef: {name: {{ $name }}-bootstrap}
          env:
            # Unlike a flag, this also has a new node refuse the files that Redis has left in /data.
            - {name: COORDD_DIR, value: /data/node}
            # For "coordd check" and "coordd import": /tmp is read-only.
            - {name: TMPDIR, value: /data}
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- if $rbac }}
            - {name: STATEFULSET_NAME, value: {{ quote $name }}}
            - name: POD_UID
              valueFrom:
                fieldRef: {fieldPath: metadata.uid}
            {{- end }}
            {{- with .Values.zoneLabel }}
            - name: COORDD_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}
            {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: peer, containerPort: 16379}
            - {name: http, containerPort: 9379}
            {{- if (.Values.dns).enabled }}
            - {name: dns, containerPort: 8653, protocol: UDP}
            - {name: dns-tcp, containerPort: 8653, protocol: TCP}
            {{- end }}
            {{- if gt (int .Values.groups) 1 }}
            - {name: cluster, containerPort: 6380}
            {{- end }}
            {{- if .Values.sentinel }}
            - {name: sentinel, containerPort: 26379}
            {{- end }}
          # With the Parallel policy, a rollout deletes the next pod even if a lower-numbered one is
          # down, unless the MaxUnavailableStatefulSet feature gate is on. The hook keeps that pod voting
          # until the quorum can spare it, or until the Service is gone, which means an uninstall.
          lifecycle:
            preStop:
              exec:
                command:
                  - coordd
                  - pre-stop
                  - {{ lower $scheme }}://127.0.0.1:9379/stopz
                  - --service={{ $service }}.svc.{{ .Values.clusterDomain }}.
          # /livez answers during bootstrap and log replay, so no startup probe is needed.
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            # The clients of a frozen pod reach no other through the Service until this has failed three times.
            periodSeconds: 1
            timeoutSeconds: 1
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: auth, mountPath: /etc/coordd/auth, readOnly: true}
            {{- if $tls }}
            - {name: tls, mountPath: /etc/coordd/tls, readOnly: true}
            {{- end }}
            {{- if .Values.backup.existingClaim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
      volumes:
        - name: auth
          secret: {secretName: {{ include "coordd.secretName" . | quote }}}
        {{- with $tls }}
        - name: tls
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with .Values.backup.existingClaim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size | quote }}
