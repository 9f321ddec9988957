{{- if (.Values.grafanaDashboard).enabled -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "lockstep.name" . }}-dashboard
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (dict) (.Values.grafanaDashboard.labels | default dict) (include "lockstep.labels" . | fromYaml) | toYaml | nindent 4 }}
data:
  lockstep.json: {{ .Files.Get "dashboard.json" | quote }}
{{- end }}
