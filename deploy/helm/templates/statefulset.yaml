{{- $secrets := include "lockstep.secrets" . | fromJsonArray -}}
{{- /* helm upgrade --reuse-values leaves out the values that the previous chart did not have. */ -}}
{{- $wait := ternary .Values.startupWaitSeconds 15 (hasKey .Values "startupWaitSeconds") -}}
{{- $ownTmp := not (contains `"mountPath":"/tmp"` (toJson .Values.extraVolumeMounts)) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "lockstep.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "lockstep.labels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ include "lockstep.headless" . }}
  # No pod is ready before a quorum is up.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      {{- include "lockstep.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "lockstep.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        {{- merge (dict "checksum/process-keys" (include "lockstep.processKeys" .)) .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ include "lockstep.serviceAccount" . }}
      automountServiceAccountToken: {{ .Values.serviceAccount.automountToken }}
      # Lockstep reads variables that start with LOCKSTEP_ as configuration.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      containers:
        - name: lockstep
          image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # With --wait, new nodes stand by while the previous ones own the links, as when replicas changes.
          args: [run, --wait{{ if .Values.adopt }}, --adopt{{ end }}]
          workingDir: /etc/lockstep
          env:
            - name: LOCKSTEP_NODE__ID
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- if not (contains `"name":"LOCKSTEP_TOKEN_FILE"` (toJson .Values.extraEnv)) }}
            # For the commands of kubectl exec.
            - name: LOCKSTEP_TOKEN_FILE
              value: /secrets/{{ .Values.api.tokenSecret }}/{{ (include "lockstep.strongestToken" . | fromJson).key }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: https, containerPort: 7480}
            - {name: peers, containerPort: 7481}
            - {name: metrics, containerPort: 7482}
          # No probe depends on Kafka, since the console is needed most while the source is down.
          # Updates and evictions wait until a new pod has stayed in the cluster for a while. It may wait for a quorum indefinitely.
          # minReadySeconds would not do: before Kubernetes 1.34, an update ignores it if pods start in parallel.
          startupProbe:
            httpGet: {port: metrics, path: "/readyz?only=cluster&for={{ int $wait }}s"}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2147483647
          # After that it stays in the Service while it responds, also without a quorum.
          readinessProbe:
            httpGet: {port: metrics, path: /healthz}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          livenessProbe:
            httpGet: {port: metrics, path: /healthz}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          {{- with .Values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          # Whole directories, because Kubernetes does not update files mounted with subPath.
          volumeMounts:
            - {name: data, mountPath: /var/lib/lockstep}
            - {name: config, mountPath: /etc/lockstep, readOnly: true}
            {{- if $ownTmp }}
            - {name: lockstep-tmp, mountPath: /tmp}
            {{- end }}
            {{- range $i, $name := $secrets }}
            - {name: secret-{{ $i }}, mountPath: /secrets/{{ $name }}, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ include "lockstep.name" . }}}
        {{- if $ownTmp }}
        - name: lockstep-tmp
          emptyDir: {}
        {{- end }}
        {{- range $i, $name := $secrets }}
        - name: secret-{{ $i }}
          secret: {secretName: {{ quote $name }}, defaultMode: 288} # 0440
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey .Values.affinity "podAntiAffinity") }}
        {{- $pods := dict "matchLabels" (include "lockstep.selector" . | fromYaml) | toJson }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {{ $pods }}}
          {{- if eq .Values.antiAffinity "preferred" }}
            - weight: 100
              podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {{ $pods }}}
          {{- else }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {{ $pods }}}
          {{- end }}
        {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- range $key, $value := pick .Values "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
      {{- if $value }}
      {{- dict $key $value | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
