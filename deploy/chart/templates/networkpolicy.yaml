{{- if .Values.networkPolicy -}}
{{- $name := include "kgs.name" . -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
spec:
  podSelector:
    matchLabels: {app: {{ $name }}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}{{ if include "kgs.acme" . }}, {port: public}, {port: redirect}{{ end }}]
    # Only the nodes need the cluster port, whose certificates keep others out too.
    - from:
        - podSelector:
            matchLabels: {app: {{ $name }}}
      ports: [{port: cluster}]
{{- end }}
