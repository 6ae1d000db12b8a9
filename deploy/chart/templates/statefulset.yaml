{{- $name := include "kgs.name" . -}}
{{- include "kgs.refuseMistakes" . -}}
{{- include "kgs.refuseToShrink" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ if .Values.stopped }}0{{ else }}{{ .Values.replicas }}{{ end }}
  podManagementPolicy: Parallel # no node is ready before a majority runs
  selector:
    matchLabels: {app: {{ $name }}}
  template: # the same for three and five nodes, so that growing and shrinking restart no pod
    metadata:
      labels:
        app: {{ $name }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 60 # 5 s below, 10 s for running requests, 20 s to close
      {{- include "kgs.podSpec" . | nindent 6 }}
      {{- with include "kgs.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          {{- if .Values.separateMachines }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: {{ $name }}}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: {{ $name }}}
      containers:
        - name: kgs
          {{- include "kgs.container" . | nindent 10 }}
          args:
            - serve
            - --node-id=$(POD_NAME)
            - --data-dir=/var/lib/kgs/node
            - --http-addr=0.0.0.0:8080
            - --http-advertise=https://$(POD_NAME).{{ $name }}-nodes:8080
            - --cluster-addr=0.0.0.0:9080
            - --initial-cluster=$(INITIAL_CLUSTER)
            - --tls-cert=/etc/kgs/tls/$(POD_NAME).crt
            - --tls-key=/etc/kgs/tls/$(POD_NAME).key
            - --tls-ca=/etc/kgs/tls/ca.crt
            {{- if .Values.tls.httpSecret }}
            - --http-tls-cert=/etc/kgs/http-tls/tls.crt
            - --http-tls-key=/etc/kgs/http-tls/tls.key
            {{- end }}
            {{- if include "kgs.acme" . }}
            - --https-addr=0.0.0.0:8443
            - --redirect-addr=0.0.0.0:8081
            {{- end }}
            - --auth=on
            {{- if .Values.adminTokenSecret }}
            - --admin-token-file=/etc/kgs/admin/admin.token
            {{- end }}
            {{- with include "kgs.settings" . | trim }}{{ nindent 12 . }}{{ end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: INITIAL_CLUSTER
              valueFrom: {configMapKeyRef: {name: {{ $name }}-nodes, key: initial-cluster}}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.envSecrets }}
          envFrom:
            {{- range . }}
            - secretRef: {name: {{ quote . }}}
            {{- end }}
          {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: cluster, containerPort: 9080}
            {{- if include "kgs.acme" . }}
            - {name: public, containerPort: 8443}
            - {name: redirect, containerPort: 8081}
            {{- end }}
          # A start may have to replay much of the log, or install a state that it has received.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 720
          # A restart does not help a node that waits for the others, so /livez
          # only checks that the process answers.
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Not /readyz: without a leader it fails on all pods, and clients would lose
          # their redirects too. After a restart a pod is not ready until it has met a
          # leader, so that an update stops there. But a pod that reaches no node with a
          # leader gets ready after 10 s, so watch updates that change the network.
          readinessProbe:
            httpGet: {path: /readyz/redirects, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5 # a crowd slows all pods at once, and must not take them out
            failureThreshold: 3
          lifecycle:
            preStop:
              sleep: {seconds: 5} # until no more requests come; SIGTERM then hands leadership and keys over
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kgs}
            - {name: tls, mountPath: /etc/kgs/tls, readOnly: true}
            {{- if .Values.tls.httpSecret }}
            - {name: http-tls, mountPath: /etc/kgs/http-tls, readOnly: true}
            {{- end }}
            {{- if .Values.adminTokenSecret }}
            - {name: admin-token, mountPath: /etc/kgs/admin, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: tls
          projected:
            defaultMode: 0440 # fsGroup reads it
            sources: # never ca.key, even if the Secret has it
              - secret:
                  name: {{ include "kgs.tlsSecret" . | quote }}
                  items:
                    - {key: ca.crt, path: ca.crt}
                    {{- range $i := until 3 }}
                    - {key: {{ $name }}-{{ $i }}.crt, path: {{ $name }}-{{ $i }}.crt}
                    - {key: {{ $name }}-{{ $i }}.key, path: {{ $name }}-{{ $i }}.key}
                    {{- end }}
              - secret:
                  name: {{ include "kgs.tlsSecret" . | quote }}
                  optional: true
                  items:
                    {{- range $i := list 3 4 }}
                    - {key: {{ $name }}-{{ $i }}.crt, path: {{ $name }}-{{ $i }}.crt}
                    - {key: {{ $name }}-{{ $i }}.key, path: {{ $name }}-{{ $i }}.key}
                    {{- end }}
        {{- with .Values.tls.httpSecret }}
        - name: http-tls
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.adminTokenSecret }}
        - name: admin-token # optional, because a node with data can start without it
          secret: {secretName: {{ quote . }}, defaultMode: 0440, optional: true}
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {app: {{ $name }}}
      spec:
        accessModes: [{{ .Values.volume.accessMode }}]
        {{- with .Values.volume.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.volume.size }}}
