{{/* The name of all objects, and the start of the node ids. */}}
{{- define "kgs.name" -}}
{{- $name := ternary .Release.Name (printf "%s-kgs" .Release.Name) (contains "kgs" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) -}}
{{- fail (printf "%s is no name for a Service and a StatefulSet: begin the release name with a letter, and use no dots and at most 48 characters" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* The node ids, separated by commas. They are the names of the pods. */}}
{{- define "kgs.nodes" -}}
{{- range $i := until (int .Values.replicas) }}{{ if $i }},{{ end }}{{ include "kgs.name" $ }}-{{ $i }}{{ end -}}
{{- end -}}

{{- define "kgs.initialCluster" -}}
{{- range $i, $node := include "kgs.nodes" . | splitList "," }}{{ if $i }},{{ end }}{{ $node }}={{ $node }}.{{ include "kgs.name" $ }}-nodes:9080{{ end -}}
{{- end -}}

{{- define "kgs.tlsSecret" -}}
{{- .Values.tls.secret | default (printf "%s-tls" (include "kgs.name" .)) -}}
{{- end -}}

{{/* Not empty if the nodes get public certificates, for which they open two more ports. */}}
{{- define "kgs.acme" -}}
{{- get (.Values.settings | default dict) "acme-email" | default "" -}}
{{- end -}}

{{- define "kgs.image" -}}
{{- with .Values.image }}{{ .repository }}:{{ .tag | default $.Chart.AppVersion | replace "+" "_" }}{{ with .digest }}@{{ . }}{{ end }}{{ end -}}
{{- end -}}

{{/* The value of a setting as text. Helm would print 1000000 as 1e+06. */}}
{{- define "kgs.value" -}}
{{- if kindIs "slice" . -}}
{{- range $i, $item := . }}{{ if $i }},{{ end }}{{ include "kgs.value" $item }}{{ end -}}
{{- else if kindIs "string" . -}}
{{- . -}}
{{- else -}}
{{- toJson . -}}
{{- end -}}
{{- end -}}

{{/* The settings as arguments. */}}
{{- define "kgs.settings" -}}
{{- $own := list "node-id" "data-dir" "http-addr" "http-advertise" "cluster-addr" "cluster-advertise" "initial-cluster" "join" "tls-cert" "tls-key" "tls-ca" "https-addr" "redirect-addr" -}}
{{- range $flag, $value := .Values.settings -}}
{{- if has $flag $own -}}
{{- fail (printf "remove settings.%s: the chart decides the names, addresses, directories and certificates of the nodes" $flag) -}}
{{- end -}}
{{- if not (kindIs "invalid" $value) }}
- {{ printf "--%s=%s" $flag (include "kgs.value" $value) | toJson }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Deleted pods would still count as voters, and the next restart would cost the majority. */}}
{{- define "kgs.refuseToShrink" -}}
{{- $name := include "kgs.name" . -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 | int -}}
{{- if gt $running (int .Values.replicas) -}}
{{- fail (printf "%s has %d nodes: set replicas to that, or shrink it first with 'kgs cluster remove %s-4', 'kgs cluster remove %s-3' and 'kubectl scale -n %s statefulset %s --replicas 3'" $name $running $name $name .Release.Namespace $name) -}}
{{- end -}}
{{- end -}}
