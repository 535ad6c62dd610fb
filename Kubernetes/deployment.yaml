# Agents whose tuples last as long as one of them runs. They need service.yaml, and the secret `grapevine` with the file `keys`.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: grapevine
spec:
  # An old pod ends only when a new one has the tuples.
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  replicas: 3
  selector:
    matchLabels:
      app: grapevine
  template:
    metadata:
      labels:
        app: grapevine
    spec:
      # An agent may need 60 s to hand its messages over, and 10 s for its tuples: see Docs/limits.md.
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: grapevine } }
      # This and the container's context meet the Pod Security level `restricted`.
      securityContext:
        runAsNonRoot: true
        runAsUser: 7946
        runAsGroup: 7946
        fsGroup: 7946
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: agent
          # Docs/kubernetes.md shows how to build it, and to name your registry here.
          image: registry.example.org/grapevine:0.10.0
          command: [/usr/bin/grapevine, agent]
          args:
            - --bind=[::]:7946
            - --name=$(POD_NAME)
            - --join=gossip:7946
            - --join-timeout=forever
            # A pod that dies never returns under its name, so stop listing it as failed, which ends its alert.
            # Five minutes is also how long members retain messages for an unreachable member.
            - --forget-after=5m
            - --keys=/run/secrets/grapevine/keys
            - --control=/run/grapevine/control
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
          readinessProbe:
            exec: { command: [/usr/bin/grapevine, health] }
            periodSeconds: 2
            timeoutSeconds: 5
          # Delays the liveness probe until the agent responds for the first time.
          startupProbe:
            exec: { command: [/usr/bin/grapevine, info] }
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
---
# A drain ends one agent at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: grapevine
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app: grapevine
