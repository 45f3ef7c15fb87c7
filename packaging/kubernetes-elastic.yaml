# Instances without persistent volumes, for Kubernetes 1.31 or later. See docs/operations/deploy.md.
#
# The data lasts as long as one pod remains: scaling to zero deletes it. If most seats are killed together, the cluster
# stops until you run `paxoskv recover`.
apiVersion: v1
kind: ConfigMap
metadata:
  name: paxoskv-elastic
# Further options, such as PAXOSKV_QUOTA.
data: {}
---
apiVersion: v1
kind: Service
metadata:
  name: paxoskv-elastic-peers
spec:
  clusterIP: None
  # A pod is not ready until it has found a quorum through this name, and a terminating pod must stay in it.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: paxoskv-elastic
  ports:
    - name: paxoskv
      port: 7401
---
apiVersion: v1
kind: Service
metadata:
  name: paxoskv-elastic
spec:
  selector:
    app.kubernetes.io/name: paxoskv-elastic
  ports:
    - name: paxoskv
      port: 7401
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paxoskv-elastic
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: paxoskv-elastic
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: paxoskv-elastic
spec:
  # Creating the cluster needs three pods. Further pods are spares.
  replicas: 3
  # Each new pod catches up first, so that the old one can give it its seat.
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: paxoskv-elastic
  template:
    metadata:
      labels:
        app.kubernetes.io/name: paxoskv-elastic
    spec:
      # A pod takes up to 20 s to hand over its seat.
      terminationGracePeriodSeconds: 45
      # Service links would add variables such as PAXOSKV_PORT, which are not options.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7401
        runAsGroup: 7401
        fsGroup: 7401
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # A required rule would block a drain or an update in a cluster of three machines.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: paxoskv-elastic
                # An update spreads the new pods, wherever the old ones are.
                matchLabelKeys: [pod-template-hash]
      containers:
        - name: paxoskv
          # Build packaging/Dockerfile, push the image, and name it here.
          image: registry.example/paxoskv:latest
          args:
            - node
            - --peers=paxoskv-elastic-peers:7401
            - --elastic
            - --listen=0.0.0.0:7401
            - --data=/data/store
            - --allow-host=$(SERVICE),$(SERVICE).$(NAMESPACE),$(SERVICE).$(NAMESPACE).svc
            - --allow-host=$(SERVICE).$(NAMESPACE).svc.cluster.local
          envFrom:
            - configMapRef:
                name: paxoskv-elastic
          env:
            - name: SERVICE
              value: paxoskv-elastic
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: PAXOSKV_SECRET_FILE
              value: /credentials/secret
            # A secret in this directory may be readable by its group, as fsGroup makes it.
            - name: CREDENTIALS_DIRECTORY
              value: /credentials
          ports:
            - name: paxoskv
              containerPort: 7401
          # A large store takes a while to open.
          startupProbe:
            httpGet: { path: /healthz, port: 7401 }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /healthz, port: 7401 }
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: 7401 }
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests:
              cpu: 250m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /credentials
              readOnly: true
      volumes:
        # This outlasts a restart of the container, but not the pod.
        - name: data
          emptyDir: {}
        - name: secret
          secret:
            secretName: paxoskv
            defaultMode: 0440
