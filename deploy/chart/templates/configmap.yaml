{{- /* A pod for 'kubectl run --overrides', which takes only JSON. The admin replaces THE_NODE. */ -}}
{{- define "kgs.offlinePod" -}}
metadata:
  labels: {{- include "kgs.commandPodLabels" . | nindent 4 }}
  annotations: {{- include "kgs.commandPodAnnotations" . | nindent 4 }}
spec:
  {{- include "kgs.podSpec" . | nindent 2 }}
  {{- with include "kgs.serviceAccount" . }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  containers:
    - name: offline
      {{- include "kgs.container" . | nindent 6 }}
      env: [{name: KGS_CA, value: /etc/kgs/tls/ca.crt}]
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/kgs}
        - {name: ca, mountPath: /etc/kgs/tls, readOnly: true}
  volumes:
    - {name: data, persistentVolumeClaim: {claimName: data-THE_NODE}}
    - {{ include "kgs.caVolume" . | indent 6 | trim }}
{{- end -}}

{{- $name := include "kgs.name" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-nodes
  labels: {app: {{ $name }}}
data:
  initial-cluster: {{ include "kgs.initialCluster" . }}
  {{- if .Values.checks }}
  # Tells the check of a rollback what is deployed.
  statefulset-hash: {{ include "kgs.statefulSetHash" . | quote }}
  {{- end }}
  # The pod that runs a command on the volume of a stopped node.
  offline: |
    {{ include "kgs.offlinePod" . | fromYaml | toJson }}
