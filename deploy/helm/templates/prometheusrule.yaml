{{- if .Values.prometheusRule.enabled -}}
{{- if not .Values.serviceMonitor.enabled -}}
{{- fail "prometheusRule needs serviceMonitor.enabled: the rules select its labels" -}}
{{- end -}}
{{- if not .Values.prometheusRule.runbookUrl -}}
{{- fail "prometheusRule.runbookUrl is required: the URL of Lockstep's docs directory, to which the alerts link" -}}
{{- end -}}
{{- $file := .Files.Get "alerts.yml" | replace "https://lockstep.example/docs" (trimSuffix "/" .Values.prometheusRule.runbookUrl) | fromYaml -}}
{{- if not $file.groups -}}
{{- fail "alerts.yml in the chart has no rules: it must be a copy of deploy/prometheus/alerts.yml" -}}
{{- end -}}
{{- /* Every selector is limited to this release. Aggregations drop those labels, so each alert gets them back. */ -}}
{{- $labels := dict "namespace" .Release.Namespace "service" (include "lockstep.headless" .) -}}
{{- $scope := printf "namespace=%q,service=%q" $labels.namespace $labels.service -}}
{{- $unknown := .Values.prometheusRule.disabled -}}
{{- range $group := $file.groups -}}
{{- $rules := list -}}
{{- range $rule := $group.rules -}}
{{- $expr := regexReplaceAll `\b((lockstep|process)_\w+|ALERTS)` .expr (printf "${0}{%s}" $scope) | replace "}{" "," -}}
{{- $_ := set . "expr" (replace `job="lockstep"` (printf `job="lockstep",%s` $scope) $expr) -}}
{{- $_ = set . "labels" (merge (dict) $labels .labels) -}}
{{- with get ($.Values.prometheusRule.severities | default dict) (.labels.severity | default "") -}}
{{- $_ = set $rule.labels "severity" . -}}
{{- end -}}
{{- $unknown = without $unknown .alert -}}
{{- if not (has .alert $.Values.prometheusRule.disabled) -}}
{{- $rules = append $rules . -}}
{{- end -}}
{{- end -}}
{{- $_ := set $group "rules" $rules -}}
{{- end -}}
{{- if $unknown -}}
{{- fail (printf "prometheusRule.disabled: there is no alert %s" (join ", " $unknown)) -}}
{{- end -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "lockstep.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (dict) .Values.prometheusRule.labels (include "lockstep.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  {{- toYaml $file | nindent 2 }}
{{- end }}
