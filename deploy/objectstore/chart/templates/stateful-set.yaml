{{- $name := include "objectstore.name" . -}}
{{- $nodes := int .Values.nodes -}}
{{- $isCluster := gt $nodes 1 -}}
{{- $hasTls := and $isCluster (not .Values.insecure) -}}
{{- $tls := list "--tls-ca=/tls/ca.crt" "--tls-cert=/tls/tls.crt" "--tls-key=/tls/tls.key" -}}
{{- $peers := list -}}
{{- range until $nodes -}}
{{- $peers = append $peers (printf "%s-%d.%s:9854" $name . $name) -}}
{{- end -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- range dig "spec" "volumeClaimTemplates" list $installed -}}
{{- $formed := dig "metadata" "annotations" "kontiki-objectstore/nodes" (toString $nodes) . -}}
{{- if ne $formed (toString $nodes) -}}
{{- fail (printf "this store was installed with nodes=%s, which cannot change: install a second release, and copy the objects" $formed) -}}
{{- end -}}
{{- /* Kubernetes may spell a size in another unit, so only those of one unit are compared. */ -}}
{{- $wanted := $.Values.storage.size -}}
{{- $size := dig "spec" "resources" "requests" "storage" $wanted . | toString -}}
{{- $unit := regexFind "[A-Za-z]*$" $size -}}
{{- if and (eq $unit (regexFind "[A-Za-z]*$" $wanted)) (ne (float64 (trimSuffix $unit $size)) (float64 (trimSuffix $unit $wanted))) -}}
{{- fail (printf "this store was installed with storage.size=%s, which an upgrade cannot change: enlarge each PersistentVolumeClaim, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again" $size $name) -}}
{{- end -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  labels: {{- include "objectstore.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name | quote }}
  replicas: {{ $nodes }}
  # One node of three never becomes ready alone, so start all at once. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "objectstore.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "objectstore.selector" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      # One minute for the stop, and in a cluster five for the gate.
      terminationGracePeriodSeconds: {{ ternary 360 60 $isCluster }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        # Otherwise Kubernetes visits every file at each start of a pod.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      {{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- if $value }}
      {{ $field }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "objectstore.selector" . | nindent 20 }}
      containers:
        - name: objectstore
          image: {{ .Values.image | quote }}
          envFrom:
            - secretRef: { name: {{ .Values.secrets.accessKey | quote }} }
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            {{- if $isCluster }}
            # With these, a command of `kubectl exec` needs no flags.
            - { name: KONTIKI_NODE, value: "$(POD).{{ $name }}:9854" }
            {{- end }}
            {{- if $hasTls }}
            - { name: KONTIKI_TLS_CA, value: /tls/ca.crt }
            - { name: KONTIKI_TLS_CERT, value: /tls/tls.crt }
            - { name: KONTIKI_TLS_KEY, value: /tls/tls.key }
            {{- end }}
            {{- with .Values.secrets.masterKey }}
            - name: KONTIKI_MASTER_KEY
              valueFrom:
                secretKeyRef: { name: {{ quote . }}, key: KONTIKI_MASTER_KEY }
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          args:
            - start
            - --dir=/data
            {{- /* The cluster ports of a single node stay on loopback, where they need no TLS. */}}
            {{- if $isCluster }}
            - --address=$(POD).{{ $name }}:9854
            - --peers={{ join "," $peers }}
            - --bind=0.0.0.0
            {{- range ternary $tls (list "--insecure") $hasTls }}
            - {{ . }}
            {{- end }}
            {{- end }}
            - --s3-host=0.0.0.0
            - --metrics-host=0.0.0.0
            {{- range .Values.buckets }}
            - {{ printf "--bucket=%s" . | quote }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          ports:
            - { name: s3, containerPort: 9878 }
            - { name: control, containerPort: 9854 }
            - { name: monitoring, containerPort: 9860 }
          # Not /readyz: without a majority no node is ready, and a restart does not help.
          livenessProbe:
            httpGet: { path: /livez, port: monitoring }
            periodSeconds: 10
            failureThreshold: 6
          {{- if $isCluster }}
          # The gate delays a stop for up to five minutes, and cannot prevent it. Before you delete a
          # volume, run the same command with kubectl exec and see that it succeeds.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - >-
                    kontiki-objectstore safe-to-stop $POD.{{ $name }}:9854 --wait=300 --node=$POD.{{ $name }}:9854
                    {{- if $hasTls }}
                    {{ join " " $tls }}
                    {{- end }}
          {{- end }}
          # A node is ready once it has got back its data, which holds up a rolling update and an
          # eviction.
          readinessProbe:
            httpGet: { path: /readyz, port: monitoring }
            periodSeconds: 2
            timeoutSeconds: 3
          {{- with .Values.resources }}
          resources: {{ toJson . }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            {{- if $hasTls }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      {{- if or $hasTls .Values.extraVolumes }}
      volumes:
        {{- if $hasTls }}
        - name: tls
          secret:
            secretName: {{ required "three nodes need mutual TLS: set secrets.tls, or insecure=true on a network that you trust" .Values.secrets.tls | quote }}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        # Kubernetes refuses changes here. With another count, the new nodes would form a cluster of
        # their own, or the one that is left would have no majority.
        annotations: { kontiki-objectstore/nodes: {{ quote $nodes }} }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size | quote }} }
