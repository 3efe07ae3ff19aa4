apiVersion: v1
kind: Service
metadata:
  name: visits
spec:
  clusterIP: None
  # The members must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: visits }
  ports:
    - { name: members, port: 7101 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: visits
spec:
  serviceName: visits
  replicas: 3
  # The first start needs all members.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update can delete a pod while another isn't ready. Use update.sh.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: visits }
  template:
    metadata:
      labels: { app: visits }
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        # Lets that user write to the volume.
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: visits
          # Give each build a new tag. Without one, or with "latest", every start needs the registry.
          image: visits:1
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            - name: HOLDFAST_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: HOLDFAST_MEMBERS
              value: visits-0.visits:7101,visits-1.visits:7101,visits-2.visits:7101
            - name: HOLDFAST_DIR
              value: /data
          ports:
            - { name: http, containerPort: 3000 }
            - { name: members, containerPort: 7101 }
          # An update goes on to the next member when this one has caught up.
          readinessProbe:
            httpGet: { path: /ready, port: http }
          volumeMounts:
            - { name: data, mountPath: /data }
      # Each member on another machine, if there are enough.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: visits }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
---
# Updates and node drains evict one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: visits
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: visits }
