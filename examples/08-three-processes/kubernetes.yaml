# docker build -f examples/08-three-processes/Dockerfile -t configuration:1 .
# Give the image to the nodes: push it to your registry and name it below, or, to try it on one
# machine, run `kind load docker-image configuration:1` or `minikube image load configuration:1`.
# kubectl create secret generic configuration \
#   --from-literal=secret=$(openssl rand -hex 24) --from-literal=token=$(openssl rand -hex 24)
# kubectl apply -f examples/08-three-processes/kubernetes.yaml
# kubectl exec configuration-0 -- coxswain status
apiVersion: v1
kind: Service
metadata:
  name: configuration-members
spec:
  clusterIP: None
  # Members have to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: { app: configuration }
  ports: [{ name: members, port: 7400 }]
---
apiVersion: v1
kind: Service
metadata:
  name: configuration
spec:
  # At an IPv4 and an IPv6 address where the cluster has both.
  ipFamilyPolicy: PreferDualStack
  selector: { app: configuration }
  ports: [{ name: http, port: 7480, targetPort: http }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: configuration
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: configuration } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: configuration
spec:
  serviceName: configuration-members
  replicas: 3
  # One that waits for the one before it to be ready would wait for ever.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: configuration } }
  template:
    metadata: { labels: { app: configuration } }
    spec:
      # A leader transfers leadership before it ends. With consumers, add their graceMs.
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      topologySpreadConstraints:
        # This is only a wish, so that one node is enough for a trial. DoNotSchedule enforces it.
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: configuration } }
      # Spreads over zones. With a second constraint above, nodes without a zone would get neither.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: { matchLabels: { app: configuration } }
      containers:
        - name: member
          image: configuration:1
          # A node that has the image does not ask a registry for it, so one that was only built
          # locally is found.
          imagePullPolicy: IfNotPresent
          ports: [{ name: members, containerPort: 7400 }, { name: http, containerPort: 7480 }]
          env:
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: COXSWAIN_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: COXSWAIN_MEMBERS
              value: >-
                configuration-0=configuration-0.configuration-members:7400,configuration-1=configuration-1.configuration-members:7400,configuration-2=configuration-2.configuration-members:7400
            - name: COXSWAIN_SECRET
              valueFrom: { secretKeyRef: { name: configuration, key: secret } }
            - name: COXSWAIN_TOKEN
              valueFrom: { secretKeyRef: { name: configuration, key: token } }
            # Clients send the token over plain HTTP. certificates.yaml changes that to HTTPS.
            - { name: COXSWAIN_INSECURE, value: "true" }
            # Clients learn these URLs, so they must resolve in other namespaces too.
            - name: COXSWAIN_HTTP_URLS
              value: >-
                http://configuration-0.configuration-members.$(POD_NAMESPACE).svc:7480,http://configuration-1.configuration-members.$(POD_NAMESPACE).svc:7480,http://configuration-2.configuration-members.$(POD_NAMESPACE).svc:7480
          # The quota for keys is a share of this limit. Without one, it would be a share of the node.
          # Without a request for CPU time, a member on a busy node would miss its heartbeats.
          resources: { requests: { cpu: 250m, memory: 1Gi }, limits: { memory: 1Gi } }
          volumeMounts: [{ name: data, mountPath: /data }]
          # Clients are sent elsewhere while it goes; SIGTERM then has the leader hand over.
          lifecycle: { preStop: { exec: { command: [sleep, "3"] } } }
          # A member may be busy while it reads its log and its snapshot. Until it answers, for half
          # an hour at most, the other two probes wait.
          startupProbe:
            { httpGet: { path: /live, port: http }, periodSeconds: 2, failureThreshold: 900 }
          readinessProbe: { httpGet: { path: /ready, port: http }, periodSeconds: 2 }
          # Only of a process that cannot go on: a member without a leader must not be restarted.
          livenessProbe:
            { httpGet: { path: /live, port: http }, periodSeconds: 10, failureThreshold: 6 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
