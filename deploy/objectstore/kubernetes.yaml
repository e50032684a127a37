# Three nodes, each with its own volume. Set your image, and create two secrets first:
#   objectstore-key, with KONTIKI_ACCESS_KEY and KONTIKI_SECRET_KEY
#   objectstore-tls, with ca.crt, tls.crt and tls.key: a certificate for server and client use that
#   names store-0.store, store-1.store and store-2.store
apiVersion: v1
kind: Service
metadata:
  name: store
spec:
  clusterIP: None
  # Nodes have to reach each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: { app: objectstore }
  ports:
    - { name: control, port: 9854 }
    - { name: monitoring, port: 9860 }
---
apiVersion: v1
kind: Service
metadata:
  name: s3
spec:
  selector: { app: objectstore }
  ports:
    - { name: s3, port: 9878 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: objectstore
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: objectstore }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: store
spec:
  serviceName: store
  replicas: 3
  # A lone node never becomes ready, so start all at once. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: objectstore }
  template:
    metadata:
      labels: { app: objectstore }
    spec:
      # Five minutes for the gate, and one for the stop.
      terminationGracePeriodSeconds: 360
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        # Otherwise Kubernetes visits every file at each start of a pod.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: objectstore }
      containers:
        - name: objectstore
          image: kontiki-objectstore
          envFrom:
            - secretRef: { name: objectstore-key }
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # With these, a command of `kubectl exec` needs no flags.
            - { name: KONTIKI_NODE, value: "$(POD).store:9854" }
            - { name: KONTIKI_TLS_CA, value: /tls/ca.crt }
            - { name: KONTIKI_TLS_CERT, value: /tls/tls.crt }
            - { name: KONTIKI_TLS_KEY, value: /tls/tls.key }
          args:
            - start
            - --dir=/data
            - --address=$(POD).store:9854
            - --peers=store-0.store:9854,store-1.store:9854,store-2.store:9854
            - --bind=0.0.0.0
            - --tls-ca=/tls/ca.crt
            - --tls-cert=/tls/tls.crt
            - --tls-key=/tls/tls.key
            - --s3-host=0.0.0.0
            - --metrics-host=0.0.0.0
          ports:
            - { name: s3, containerPort: 9878 }
            - { name: control, containerPort: 9854 }
            - { name: monitoring, containerPort: 9860 }
          # Not /readyz: without a majority no node is ready, and a restart does not help.
          livenessProbe:
            httpGet: { path: /livez, port: monitoring }
            periodSeconds: 10
            failureThreshold: 6
          # The gate delays a stop for up to five minutes, and cannot prevent it. Before you delete a
          # volume, run the same command with kubectl exec and see that it succeeds.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - >-
                    kontiki-objectstore safe-to-stop $POD.store:9854 --wait=300 --node=$POD.store:9854
                    --tls-ca=/tls/ca.crt --tls-cert=/tls/tls.crt --tls-key=/tls/tls.key
          # A node is ready once it has got back its data, which holds up a rolling update and an
          # eviction.
          readinessProbe:
            httpGet: { path: /readyz, port: monitoring }
            periodSeconds: 2
            timeoutSeconds: 3
          resources:
            requests: { cpu: "1", memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: objectstore-tls }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 100Gi }
