{{- $name := include "kgs.name" . -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
spec:
  maxUnavailable: 1 # three nodes keep their majority, and five can still lose one
  selector:
    matchLabels: {app: {{ $name }}}
