apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockstep.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "lockstep.labels" . | nindent 4 }}
    app.kubernetes.io/component: console
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "lockstep.selector" . | nindent 4 }}
  ports:
    - {name: https, port: {{ int .Values.service.port }}, targetPort: https, appProtocol: https}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockstep.headless" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "lockstep.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  # Nodes must resolve each other before any is ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "lockstep.selector" . | nindent 4 }}
  ports:
    - {name: https, port: 7480, targetPort: https, appProtocol: https}
    - {name: peers, port: 7481, targetPort: peers, appProtocol: tcp}
    - {name: metrics, port: 7482, targetPort: metrics, appProtocol: http}
