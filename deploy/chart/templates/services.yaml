{{- $name := include "kgs.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }} # for clients: every node answers every request
  labels: {app: {{ $name }}}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  publishNotReadyAddresses: {{ .Values.service.publishNotReadyAddresses }}
  selector: {app: {{ $name }}}
  ports:
    {{- if include "kgs.acme" . }}
    - {name: https, port: {{ .Values.service.port }}, targetPort: public}
    - {name: http, port: 80, targetPort: redirect}
    {{- else }}
    - {name: https, port: {{ .Values.service.port }}, targetPort: http}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes # gives each pod a name at which the others reach it
  labels: {app: {{ $name }}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # they must meet before they can be ready
  selector: {app: {{ $name }}}
  ports:
    - {name: cluster, port: 9080, targetPort: cluster}
    - {name: http, port: 8080, targetPort: http}
