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

{{- define "kgs.guide" -}}
{{ .Chart.Home }}/blob/main/docs/guides/kubernetes.md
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
{{- range $flag, $value := .Values.settings -}}
{{- if not (kindIs "invalid" $value) }}
- {{ printf "--%s=%s" $flag (include "kgs.value" $value) | toJson }}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "kgs.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (ternary (include "kgs.name" $) "" .create) }}{{ end -}}
{{- end -}}

{{- define "kgs.statefulSetHash" -}}
{{- include (print .Template.BasePath "/statefulset.yaml") . | sha256sum -}}
{{- end -}}

{{/* The pods of the checks and of offline commands have the labels and annotations of the nodes, unless they have their own. */}}
{{- define "kgs.commandPodLabels" -}}
{{- dig "labels" .Values.podLabels (.Values.commandPods | default dict) | default dict | toYaml -}}
{{- end -}}

{{- define "kgs.commandPodAnnotations" -}}
{{- dig "annotations" .Values.podAnnotations (.Values.commandPods | default dict) | default dict | toYaml -}}
{{- end -}}

{{/* The fields that the specs of all pods share: those of the nodes, of the checks, and of offline commands. */}}
{{- define "kgs.podSpec" -}}
enableServiceLinks: false # else the Service puts KGS_... into the environment
automountServiceAccountToken: false
securityContext: {{- toYaml (.Values.podSecurityContext | default dict) | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The fields that all containers share. */}}
{{- define "kgs.container" -}}
image: {{ include "kgs.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{- toYaml (.Values.securityContext | default dict) | nindent 2 }}
{{- end -}}

{{/* A volume with only the certificate of the CA. */}}
{{- define "kgs.caVolume" -}}
name: ca
secret:
  secretName: {{ include "kgs.tlsSecret" . | quote }}
  items: [{key: ca.crt, path: ca.crt}]
{{- end -}}
