# A cluster of three pods, kgs-0 to kgs-2, in one namespace (Kubernetes 1.30 or
# later, for the preStop sleep), with TLS and tokens. Put the version of the image
# and your storage class in, then
#   kgs tls init --dir tls --nodes kgs-0,kgs-1,kgs-2 --hosts 'kgs,kgs.NAMESPACE.svc,kgs-0.kgs-nodes,kgs-1.kgs-nodes,kgs-2.kgs-nodes'
#   mv tls/ca.key SOMEWHERE_SAFE
#   kubectl create secret generic -n NAMESPACE kgs-tls --from-file=tls
#   kubectl apply -n NAMESPACE -f deploy/kubernetes.yaml
# One pod, here kgs-0, logs "admin token stored in". The image has neither cat nor tar, so
# use that token to create your own:
#   kubectl exec -n NAMESPACE kgs-0 -- /kgs token create --role admin --name ops --ca /etc/kgs/tls/ca.crt --token-file /var/lib/kgs/node/admin.token
# prometheus-kubernetes.yaml scrapes the pods. Do not change replicas here: for five nodes,
# use the Helm chart.
#
# If kgs-1 has lost its data, or refuses to start with it, replace it. A pod cannot be stopped, so
# the removal keeps it out until kubectl has waited for its old volume to go:
#   kgs cluster remove kgs-1 &&
#   kubectl delete -n NAMESPACE --ignore-not-found pvc/data-kgs-1 pod/kgs-1 &&
#   kgs cluster replace kgs-1
#
# The objects below are generated from the chart in deploy/chart.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kgs
  labels: {app: kgs}
spec:
  podSelector:
    matchLabels: {app: kgs}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}]
    # Only the nodes need the cluster port, whose certificates keep others out too.
    - from:
        - podSelector:
            matchLabels: {app: kgs}
      ports: [{port: cluster}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kgs
  labels: {app: kgs}
spec:
  maxUnavailable: 1 # three nodes keep their majority, and five can still lose one
  selector:
    matchLabels: {app: kgs}
---
apiVersion: v1
kind: Service
metadata:
  name: kgs # for clients: every node answers every request
  labels: {app: kgs}
spec:
  type: ClusterIP
  publishNotReadyAddresses: false
  selector: {app: kgs}
  ports:
    - {name: https, port: 443, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: kgs-nodes # gives each pod a name at which the others reach it
  labels: {app: kgs}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # they must meet before they can be ready
  selector: {app: kgs}
  ports:
    - {name: cluster, port: 9080, targetPort: cluster}
    - {name: http, port: 8080, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kgs
  labels: {app: kgs}
spec:
  serviceName: kgs-nodes
  replicas: 3
  podManagementPolicy: Parallel # no node is ready before a majority runs
  selector:
    matchLabels: {app: kgs}
  template:
    metadata:
      labels: {app: kgs}
    spec:
      terminationGracePeriodSeconds: 60 # 5 s below, 10 s for running requests, 20 s to close
      enableServiceLinks: false # else the Service puts KGS_... into the environment
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: kgs}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: kgs}
      containers:
        - name: kgs
          image: "ghcr.io/kgs-cluster/kgs:latest"
          imagePullPolicy: IfNotPresent
          args:
            - serve
            - --node-id=$(POD_NAME)
            - --data-dir=/var/lib/kgs/node
            - --http-addr=0.0.0.0:8080
            - --http-advertise=https://$(POD_NAME).kgs-nodes:8080
            - --cluster-addr=0.0.0.0:9080
            - --initial-cluster=kgs-0=kgs-0.kgs-nodes:9080,kgs-1=kgs-1.kgs-nodes:9080,kgs-2=kgs-2.kgs-nodes:9080
            - --tls-cert=/etc/kgs/tls/$(POD_NAME).crt
            - --tls-key=/etc/kgs/tls/$(POD_NAME).key
            - --tls-ca=/etc/kgs/tls/ca.crt
            - --auth=on
            - "--log-format=json"
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: http, containerPort: 8080}
            - {name: cluster, containerPort: 9080}
          # A start may have to replay much of the log.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 120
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
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              sleep: {seconds: 5} # until no more requests come; SIGTERM then hands leadership and keys over
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kgs}
            - {name: tls, mountPath: /etc/kgs/tls, readOnly: true}
      volumes:
        - name: tls
          secret:
            secretName: "kgs-tls"
            defaultMode: 0440 # fsGroup reads it
            items: # never ca.key, even if the Secret has it
              - {key: ca.crt, path: ca.crt}
              - {key: kgs-0.crt, path: kgs-0.crt}
              - {key: kgs-0.key, path: kgs-0.key}
              - {key: kgs-1.crt, path: kgs-1.crt}
              - {key: kgs-1.key, path: kgs-1.key}
              - {key: kgs-2.crt, path: kgs-2.crt}
              - {key: kgs-2.key, path: kgs-2.key}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {app: kgs}
      spec:
        accessModes: [ReadWriteOncePod]
        resources:
          requests: {storage: 20Gi}
