{{- include "lockstep.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "lockstep.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "lockstep.labels" . | nindent 4 }}
data:
  lockstep.yaml: |
    {{- include "lockstep.config" . | nindent 4 }}
