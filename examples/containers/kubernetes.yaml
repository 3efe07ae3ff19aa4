# First create the secret of the members, once:
#   openssl rand -hex 32 | kubectl create secret generic visits --from-file=secret=/dev/stdin

# The name by which members and clients find the members. It has the address of each pod.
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
# The application's own traffic goes only to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: visits-http
spec:
  selector: { app: visits }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: visits
spec:
  serviceName: visits
  # Three or more.
  replicas: 3
  # A pod is ready only once a majority runs, so the pods must not start one after the other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: visits }
  template:
    metadata:
      labels: { app: visits }
    spec:
      # A rolling update may delete a pod while another is down. That pod then waits in close().
      terminationGracePeriodSeconds: 300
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
            - name: HOLDFAST_DISCOVER
              value: visits:7101
            - name: HOLDFAST_SECRET
              valueFrom: { secretKeyRef: { name: visits, key: secret } }
            - name: HOLDFAST_DIR
              value: /data
            - name: HOLDFAST_BACKUP_DIR
              value: /backups
            # If all data volumes are lost, the pods restore the newest backup.
            - name: HOLDFAST_BACKUP_RESTORE
              value: "true"
          ports:
            - { name: http, containerPort: 3000 }
            - { name: members, containerPort: 7101 }
            # The metrics name your jobs, so the service visits-http leaves this port out.
            - { name: metrics, containerPort: 9101 }
          # An update goes on to the next member when this one has caught up.
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: backups, mountPath: /backups }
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
          # The store may take a tenth of this. The rest is for the log and snapshots.
          requests: { storage: 1Gi }
    # Set a storageClassName whose volumes don't fail together with those for the data.
    - metadata:
        name: backups
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 5Gi }
---
# However many pods there are, three of them vote, so a node drain may evict only one at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: visits
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: visits }
