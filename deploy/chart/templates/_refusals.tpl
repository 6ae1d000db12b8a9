{{/* Fails for values that the schema cannot judge. */}}
{{- define "kgs.refuseMistakes" -}}
{{- if not (hasKey .Values "checks") -}}
{{- fail "these values lack the defaults of this chart: use --reset-then-reuse-values instead of --reuse-values" -}}
{{- end -}}
{{- range $flag, $value := .Values.settings -}}
{{- if not (kindIs "invalid" $value) -}}
{{- include "kgs.refuseFlag" (list $ $flag (printf "settings.%s" $flag)) -}}
{{- end -}}
{{- end -}}
{{- range .Values.env -}}
{{- if hasPrefix "KGS_" .name -}}
{{- include "kgs.refuseFlag" (list $ (trimPrefix "KGS_" .name | lower | replace "_" "-") (printf "%s from env" .name)) -}}
{{- end -}}
{{- end -}}
{{- if hasKey (.Values.podLabels | default dict) "app" -}}
{{- fail "remove podLabels.app: the chart finds its pods by that label" -}}
{{- end -}}
{{- if hasKey (include "kgs.commandPodLabels" . | fromYaml) "app" -}}
{{- fail "remove commandPods.labels.app: the chart finds its pods by that label" -}}
{{- end -}}
{{- if and .Values.ingress.enabled (not .Values.ingress.hosts) -}}
{{- fail "set ingress.hosts to the hosts of your short links" -}}
{{- end -}}
{{- if and .Values.ingress.enabled (include "kgs.acme" .) -}}
{{- fail "remove settings.acme-email: an Ingress has its own certificate, in ingress.tlsSecret" -}}
{{- end -}}
{{- end -}}

{{/* Fails for a flag that not all pods may get. Its arguments are the context, the flag, and where the user has set it. */}}
{{- define "kgs.refuseFlag" -}}
{{- $name := include "kgs.name" (index . 0) -}}
{{- $flag := index . 1 -}}
{{- $where := index . 2 -}}
{{- $own := list "node-id" "data-dir" "http-addr" "http-advertise" "cluster-addr" "cluster-advertise" "initial-cluster" "join" "non-voter" "tls-cert" "tls-key" "tls-ca" "https-addr" "redirect-addr" -}}
{{- if has $flag $own -}}
{{- fail (printf "remove %s: the chart decides the names, roles, addresses, directories and certificates of the nodes" $where) -}}
{{- end -}}
{{- if eq $flag "wipe-and-rejoin" -}}
{{- $repair := printf "kgs cluster remove %[1]s-1 && kubectl delete -n %[2]s --ignore-not-found pvc/data-%[1]s-1 pod/%[1]s-1 && kgs cluster replace %[1]s-1" $name (index . 0).Release.Namespace -}}
{{- fail (printf "remove %s: all pods would get it, and the intact ones would exit. To repair a pod such as %s-1, run: %s" $where $name $repair) -}}
{{- end -}}
{{- end -}}

{{/*
Deleted pods would still count as voters, and the next restart would cost the majority. The checks know the voters.
This knows only the pods, but also works with --no-hooks. A removed node is never ready.
*/}}
{{- define "kgs.refuseToShrink" -}}
{{- $name := include "kgs.name" . -}}
{{- range $i := untilStep (int .Values.replicas) 5 1 -}}
{{- range lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $i) | dig "status" "conditions" list -}}
{{- if and (eq .type "Ready") (eq .status "True") -}}
{{- fail (printf "%[1]s has 5 nodes: set replicas to that, or first run 'kgs cluster remove %[1]s-4' and 'kgs cluster remove %[1]s-3', as in %[2]s#shrink-to-three" $name (include "kgs.guide" $)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
