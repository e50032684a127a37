# Three members, each with its own volume. Set your image, then run: kubectl apply --filename kubernetes.yaml
apiVersion: v1
kind: Service
metadata:
  name: kontiki
  labels: { app: kontiki }
spec:
  clusterIP: None
  # Members have to reach each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: { app: kontiki }
  ports:
    - { name: raft, port: 6000 }
    - { name: monitoring, port: 9464 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kontiki
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: kontiki }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kontiki
spec:
  serviceName: kontiki
  replicas: 3
  # A lone member never becomes ready, so start all at once. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: kontiki }
  template:
    metadata:
      labels: { app: kontiki }
    spec:
      # A graceful stop transfers leadership and may wait for the state machine.
      terminationGracePeriodSeconds: 90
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
                  matchLabels: { app: kontiki }
      containers:
        - name: kontiki
          image: kontiki
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: PEERS
              value: kontiki-0:kontiki-0.kontiki:6000,kontiki-1:kontiki-1.kontiki:6000,kontiki-2:kontiki-2.kontiki:6000
          args:
            - server
            - --id=$(POD)
            - --peers=$(PEERS)
            - --stateMachine=store
            - --storage=/data
            - --define=kontiki.monitoring.port=9464
            # Without snapshots, the log fills the volume.
            - --define=raft.server.snapshot.auto.trigger.enabled=true
            - --define=raft.server.snapshot.auto.trigger.threshold=100000
            - --define=raft.server.snapshot.retention.file.num=2
            - --define=raft.server.log.purge.upto.snapshot.index=true
          ports:
            - { name: raft, containerPort: 6000 }
            - { name: monitoring, containerPort: 9464 }
          # Not /readyz: without a majority no member is ready, and a restart does not help.
          livenessProbe:
            httpGet: { path: /livez, port: monitoring }
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: monitoring }
            periodSeconds: 2
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
