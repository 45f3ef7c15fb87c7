# Three seats for Kubernetes 1.31 or later. See docs/operations/deploy.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: paxoskv
# Further options, such as PAXOSKV_QUOTA.
data: {}
---
apiVersion: v1
kind: Service
metadata:
  name: paxoskv-peers
spec:
  clusterIP: None
  # A pod is not ready until it has found a quorum through these names.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: paxoskv
  ports:
    - name: paxoskv
      port: 7401
---
apiVersion: v1
kind: Service
metadata:
  name: paxoskv
spec:
  selector:
    app.kubernetes.io/name: paxoskv
  ports:
    - name: paxoskv
      port: 7401
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paxoskv
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: paxoskv
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paxoskv
spec:
  serviceName: paxoskv-peers
  replicas: 3
  ordinals:
    start: 1
  # The first pod cannot become ready alone.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: paxoskv
  template:
    metadata:
      labels:
        app.kubernetes.io/name: paxoskv
    spec:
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
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: paxoskv
      containers:
        - name: paxoskv
          # Build packaging/Dockerfile, push the image, and name it here.
          image: registry.example/paxoskv:latest
          args:
            - node
            # Further pods are spares.
            - --peers=paxoskv-1.paxoskv-peers:7401,paxoskv-2.paxoskv-peers:7401,paxoskv-3.paxoskv-peers:7401
            - --listen=0.0.0.0:7401
            - --data=/data/store
            - --allow-host=paxoskv,paxoskv.$(NAMESPACE),paxoskv.$(NAMESPACE).svc,paxoskv.$(NAMESPACE).svc.cluster.local
          envFrom:
            - configMapRef:
                name: paxoskv
          env:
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
        - name: secret
          secret:
            secretName: paxoskv
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 4Gi
