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
      securityContext: { runAsNonRoot: true, runAsUser: 7946, runAsGroup: 7946, fsGroup: 7946 }
      containers:
        - name: agent
          # Build it as Docs/service.md shows.
          image: grapevine:0.5.0
          command: [/usr/bin/grapevine, agent]
          args:
            - --bind=0.0.0.0:7946
            - --name=$(POD_NAME)
            - --join=gossip:7946
            - --join-timeout=forever
            - --wait-for-contacts
            - --keys=/run/secrets/grapevine/keys
            - --control=/run/grapevine/control
            - --log-level=info
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: GRAPEVINE_AGENT, value: /run/grapevine/control }
          ports:
            - { name: gossip, protocol: UDP, containerPort: 7946 }
          resources: { limits: { memory: 128Mi } }
          readinessProbe:
            exec: { command: [/usr/bin/grapevine, health] }
            periodSeconds: 2
          securityContext: { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false }
          volumeMounts:
            - { name: keys, mountPath: /run/secrets/grapevine, readOnly: true }
            - { name: control, mountPath: /run/grapevine }
      volumes:
        - name: keys
          secret: { secretName: grapevine }
        - name: control
          emptyDir: {}
