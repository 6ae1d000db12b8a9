{{- /*
Kubernetes restarts the pods from the last to the first, even if an earlier one is down. And a rollback renders no
template, so only a hook can refuse it. Helm runs the hook of the revision to which it returns.

The check of a rollback passes if the StatefulSet stays as it is. Otherwise --atomic would roll a refused upgrade back,
be refused again, and leave the release pending. An upgrade is always checked, because the hash only says what Helm
has rendered last. It gets --to all the same, so that an image without that flag fails now, and not at a rollback.
*/ -}}
{{- if and .Values.checks (not .Values.stopped) -}}
{{- $name := include "kgs.name" . -}}
{{- range $action := list "upgrade" "rollback" }}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-{{ $action }}-check
  labels:
    app: {{ $name }}-check
    {{- with include "kgs.commandPodLabels" $ | fromYaml }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations:
    helm.sh/hook: pre-{{ $action }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    {{- with include "kgs.commandPodAnnotations" $ | fromYaml }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  restartPolicy: Never
  {{- include "kgs.podSpec" $ | nindent 2 }}
  {{- /* An account that this revision creates does not exist yet. */}}
  {{- if and $.Values.serviceAccount.name (not $.Values.serviceAccount.create) }}
  serviceAccountName: {{ quote $.Values.serviceAccount.name }}
  {{- end }}
  {{- with $.Values.nodeAffinity }}
  affinity:
    nodeAffinity: {{- toYaml . | nindent 6 }}
  {{- end }}
  containers:
    - name: check
      {{- include "kgs.container" $ | nindent 6 }}
      args:
        - cluster
        - check
        - --ca=/etc/kgs/tls/ca.crt
        {{- range $i := until 5 }}
        - --addr=https://{{ $name }}-{{ $i }}.{{ $name }}-nodes:8080
        {{- end }}
        - --keep={{ include "kgs.nodes" $ }}
        {{- if eq $action "rollback" }}
        - --first={{ include "kgs.nodes" $ | splitList "," | last }} # where a failed upgrade stops
        - --from=$(DEPLOYED)
        {{- end }}
        - --to={{ include "kgs.statefulSetHash" $ }}
        - --advice=Nothing was changed. See {{ include "kgs.guide" $ }}#refusals
      {{- if eq $action "rollback" }}
      env:
        - name: DEPLOYED
          valueFrom: {configMapKeyRef: {name: {{ $name }}-nodes, key: statefulset-hash, optional: true}}
      {{- end }}
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {cpu: "1", memory: 64Mi}
      volumeMounts: [{name: ca, mountPath: /etc/kgs/tls, readOnly: true}]
  volumes:
    - {{ include "kgs.caVolume" $ | indent 6 | trim }}
{{- end }}
{{- end }}
