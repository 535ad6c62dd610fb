# Agents that keep their tuples on volumes. They need service.yaml, and the secret `grapevine` with the file `keys`.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: grapevine
spec:
  serviceName: gossip
  # No pod is the first one.
  podManagementPolicy: Parallel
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
            # The service does not list pending pods, so an empty pod waits for these names. Keep at least three replicas.
            - --join=grapevine-0.gossip:7946
            - --join=grapevine-1.gossip:7946
            - --join=grapevine-2.gossip:7946
            - --join-timeout=forever
            # Longer than the 30 s for which cluster DNS often caches the old addresses of the other pods.
            - --serve-alone-after=45s
            - --keys=/run/secrets/grapevine/keys
            - --data=/var/lib/grapevine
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
          # Delays the liveness probe until the agent responds for the first time, after loading its volume.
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
            - { name: data, mountPath: /var/lib/grapevine }
      volumes:
        - name: keys
          secret: { secretName: grapevine }
        - name: control
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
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
