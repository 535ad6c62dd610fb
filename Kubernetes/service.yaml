# The contact of all pods: a headless service, whose name has the address of each. Docs/kubernetes.md explains it.
apiVersion: v1
kind: Service
metadata:
  name: gossip
spec:
  clusterIP: None
  # Pods must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: grapevine
  ports:
    - { name: gossip, protocol: UDP, port: 7946 }
