# An application whose pods each have an agent, at redis://127.0.0.1:6379 and at its control socket.
# It needs the secret `grapevine` with the file `keys`.
# The agents find each other through this headless service.
apiVersion: v1
kind: Service
metadata:
  name: web-gossip
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  # Only pods with an agent: those from before the sidecar have the application's label too.
  selector:
    gossip: web
  ports:
    - { name: gossip, protocol: UDP, port: 7946 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  selector:
    matchLabels:
      app: web
  template:
    metadata:
      labels:
        app: web
        gossip: web
    spec:
      # The agent stops after your container, and may need 60 s to hand its messages over.
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: false
      # This and the containers' contexts meet the Pod Security level `restricted`, so your image needs a numeric user.
      securityContext:
        runAsNonRoot: true
        fsGroup: 7946
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: server
          image: registry.example.org/your-server:1.0
          env:
            - { name: REDIS_URL, value: "redis://127.0.0.1:6379" }
            - { name: GRAPEVINE_AGENT, value: /run/grapevine/control }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          # Read-only, so that your container cannot replace the socket. It can still connect.
          volumeMounts:
            - { name: control, mountPath: /run/grapevine, readOnly: true }
      initContainers:
        - name: agent
          # This makes it a sidecar: see "Sidecar Containers" in the documentation of Kubernetes.
          restartPolicy: Always
          # Docs/kubernetes.md shows how to build it, and to name your registry here.
          image: registry.example.org/grapevine:0.10.0
          command: [/usr/bin/grapevine, agent]
          args:
            - --bind=[::]:7946
            - --name=$(POD_NAME)
            - --cluster=web
            - --join=web-gossip:7946
            - --join-timeout=forever
            # The service still lists the pods of a dead node, so the wait must end. It must outlast the 30 s for which
            # cluster DNS often caches an answer, or a new pod becomes ready without the tuples of the pod that it replaces.
            - --serve-alone-after=45s
            # A pod that dies never returns under its name, so stop listing it as failed, which ends its alert.
            # Five minutes is also how long members retain messages for an unreachable member.
            - --forget-after=5m
            - --keys=/run/secrets/grapevine/keys
            - --control=/run/grapevine/control
            # The fsGroup, which all containers of the pod have.
            - --admit-group=7946
            - --redis=127.0.0.1:6379
            # The port shows no tuples or messages, so it needs no token.
            - --http=[::]:7980
            - --metrics-only
            - --no-deliveries
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: GRAPEVINE_AGENT, value: /run/grapevine/control }
          ports:
            - { name: gossip, protocol: UDP, containerPort: 7946 }
            - { name: metrics, protocol: TCP, containerPort: 7980 }
          # Without a request, a busy container beside it starves the agent, and an autoscaler cannot measure the pod.
          resources: { requests: { cpu: 100m }, limits: { memory: 128Mi } }
          startupProbe:
            exec: { command: [/usr/bin/grapevine, health] }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
          # Restarts a frozen agent. `info` succeeds whenever the agent responds, even if it is isolated or not ready.
          livenessProbe:
            exec: { command: [/usr/bin/grapevine, info] }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 4
            # A frozen agent cannot shut down gracefully.
            terminationGracePeriodSeconds: 5
          securityContext:
            runAsUser: 7946
            runAsGroup: 7946
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: keys, mountPath: /run/secrets/grapevine, readOnly: true }
            - { name: control, mountPath: /run/grapevine }
      volumes:
        - name: keys
          secret: { secretName: grapevine }
        - name: control
          emptyDir: {}
