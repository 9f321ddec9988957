{{/* The name of the release's objects. A StatefulSet with over 52 characters cannot create pods. */}}
{{- define "lockstep.name" -}}
{{- $name := ternary .Release.Name (printf "%s-lockstep" .Release.Name) (contains "lockstep" .Release.Name) -}}
{{- $name = .Values.fullnameOverride | default $name | trunc 52 | trimSuffix "-" -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) -}}
{{- fail (printf "%q cannot name a Service, which starts with a letter and has no dots: set fullnameOverride" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "lockstep.headless" -}}
{{ include "lockstep.name" . }}-nodes
{{- end -}}

{{- define "lockstep.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "lockstep.name" .) "default" .Values.serviceAccount.create) | quote }}
{{- end -}}

{{- define "lockstep.selector" -}}
app.kubernetes.io/name: lockstep
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Pods do not get these, or every new chart version would restart them. */}}
{{- define "lockstep.labels" -}}
{{ include "lockstep.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* The names of all mounted Secrets, sorted, as a JSON list. */}}
{{- define "lockstep.secrets" -}}
{{- $names := concat .Values.secrets (list .Values.api.tlsSecret .Values.api.tokenSecret) -}}
{{- if gt (int .Values.replicas) 1 -}}
{{- $names = append $names .Values.cluster.secret -}}
{{- end -}}
{{- $names | uniq | sortAlpha | toJson -}}
{{- end -}}

{{/* The first of the tokens with the highest role, as JSON. */}}
{{- define "lockstep.strongestToken" -}}
{{- $first := dict -}}
{{- range reverse .Values.api.tokens -}}
{{- $_ := set $first .role . -}}
{{- end -}}
{{- coalesce $first.admin $first.operator $first.viewer | toJson -}}
{{- end -}}

{{/* lockstep.yaml, the same for every node. It never passes through tpl, so braces in patterns stay text. */}}
{{- define "lockstep.config" -}}
{{- $config := deepCopy .Values.config -}}
{{- $tokens := list -}}
{{- range .Values.api.tokens -}}
{{- $tokens = append $tokens (dict "name" .name "role" .role "token" (printf "file:/secrets/%s/%s" $.Values.api.tokenSecret .key)) -}}
{{- end -}}
{{- $tls := dict "cert_file" (printf "/secrets/%s/tls.crt" .Values.api.tlsSecret) "key_file" (printf "/secrets/%s/tls.key" .Values.api.tlsSecret) -}}
{{- $_ := set $config "api" (dict "listen" "0.0.0.0:7480" "tls" $tls "tokens" $tokens) -}}
{{- $_ = set $config "node" (dict "data_dir" "/var/lib/lockstep") -}}
{{- $_ = set $config "metrics" (set ($config.metrics | default dict) "listen" "0.0.0.0:7482") -}}
{{- if gt (int .Values.replicas) 1 -}}
{{- $peers := list -}}
{{- range until (int .Values.replicas) -}}
{{- $pod := printf "%s-%d" (include "lockstep.name" $) . -}}
{{- $peers = append $peers (printf "%s=%s.%s.%s.svc:7481" $pod $pod (include "lockstep.headless" $) $.Release.Namespace) -}}
{{- end -}}
{{- $secret := printf "file:/secrets/%s/%s" .Values.cluster.secret .Values.cluster.key -}}
{{- $_ = set $config "cluster" (dict "listen" "0.0.0.0:7481" "peers" $peers "secret" $secret) -}}
{{- end -}}
{{- toYaml $config -}}
{{- end -}}

{{/* A hash of the keys that a running process cannot reload. */}}
{{- define "lockstep.processKeys" -}}
{{- $config := include "lockstep.config" . | fromYaml -}}
{{- list $config.node $config.api.listen $config.metrics $config.cluster (dig "log" "format" "text" $config) | toJson | sha256sum -}}
{{- end -}}

{{/* The bytes in a size of Lockstep (256MiB) or a quantity of Kubernetes (1Gi); 0 for other forms. */}}
{{- define "lockstep.bytes" -}}
{{- $text := toJson . | trimAll "\"" | lower | nospace | trimSuffix "b" -}}
{{- $number := regexFind "^[0-9.]+" $text -}}
{{- $units := dict "" 1 "k" 1e3 "m" 1e6 "g" 1e9 "t" 1e12 "ki" 1024 "mi" 1048576 "gi" 1073741824 "ti" 1099511627776 -}}
{{- mulf $number (get $units (trimPrefix $number $text) | default 0) | int64 -}}
{{- end -}}

{{/*
Rejects invalid regular expressions in a value, which is given with its path. Running nodes would only log them, and the next pod
to restart would exit. With an empty alternative, every valid expression matches the empty text; regexMatch is false for others.
*/}}
{{- define "lockstep.checkPatterns" -}}
{{- $path := .path -}}
{{- if kindIs "map" .value -}}
{{- range $key, $value := .value -}}
{{- include "lockstep.checkPatterns" (dict "path" (printf "%s.%s" $path $key) "value" $value) -}}
{{- end -}}
{{- else if kindIs "slice" .value -}}
{{- range $i, $value := .value -}}
{{- include "lockstep.checkPatterns" (dict "path" (printf "%s[%d]" $path $i) "value" $value) -}}
{{- end -}}
{{- else if and (kindIs "string" .value) (regexMatch `(\]\.topics|\.(include|exclude|pipelines|merge_ignores|unmasked|repartition|rewrite_keys|rewrite_values|match))(\[\d+\])?$` $path) -}}
{{- if not (regexMatch (printf "%s|" .value) "") -}}
{{- fail (printf "%s: %q is not an RE2 pattern; for any characters write .* and not *" $path .value) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Rejects what values.schema.json cannot express. */}}
{{- define "lockstep.check" -}}
{{- $mounted := include "lockstep.secrets" . | fromJsonArray -}}
{{- range regexFindAll "\"(file:)?/secrets/[^/\"]+/" (toJson .Values.config) -1 -}}
{{- if not (has (base .) $mounted) -}}
{{- fail (printf "config refers to /secrets/%s, which is not mounted: add %s to secrets" (base .) (base .)) -}}
{{- end -}}
{{- end -}}
{{- if not (or .Values.config.links .Values.config.archives) -}}
{{- fail "config.links or config.archives needs at least one entry" -}}
{{- end -}}
{{- include "lockstep.checkPatterns" (dict "path" "config" "value" (pick .Values.config "links" "archives")) -}}
{{- range .Values.config.archives -}}
{{- if not (hasKey $.Values.config.clusters .source) -}}
{{- fail (printf "config.archives names the cluster %q, which is not in config.clusters" .source) -}}
{{- end -}}
{{- end -}}
{{- range .Values.config.links -}}
{{- range list .source .target -}}
{{- if not (hasKey $.Values.config.clusters .) -}}
{{- fail (printf "config.links names the cluster %q, which is not in config.clusters" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $buffer := include "lockstep.bytes" (dig "limits" "buffer_bytes" "256MiB" .Values.config) | int64 -}}
{{- $limit := include "lockstep.bytes" (dig "limits" "memory" 0 (.Values.resources | default dict)) | int64 -}}
{{- $needed := add (div $buffer 1048576) 256 -}}
{{- if and $limit (lt (div $limit 1048576) $needed) -}}
{{- fail (printf "resources.limits.memory must be at least %dMi: config.limits.buffer_bytes plus 256Mi" $needed) -}}
{{- end -}}
{{- end -}}
