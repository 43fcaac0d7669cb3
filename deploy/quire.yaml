# Settings of broker 1; `quire config --config quire.yaml` checks them and lists all others.
nodeId: 1 # never changes
dataFolder: /var/lib/quire

# One broker for every two cores. Each further one adds 1 to the ports below, unless they are shared.
processes: auto

listen: 0.0.0.0:9701
advertise: broker-1.example:9701
peerListen: 0.0.0.0:9801

# The founders of the cluster: the same on all three.
peers:
  - 1@broker-1.example:9801
  - 2@broker-2.example:9801
  - 3@broker-3.example:9801

# The console, metrics and probes, over HTTPS. Only the probes need no login.
http:
  listen: 0.0.0.0:9601

# The broker reloads these files when they change. `quire certs renew` makes new ones.
tls:
  certFile: /etc/quire/broker.crt
  keyFile: /etc/quire/broker.key
  caFile: /etc/quire/ca.crt
  clientCaFile: /etc/quire/ca.crt
  mode: require

auth:
  mode: required
  administrators:
    - admin

audit:
  file: /var/log/quire/audit.log

# The replicas of a broker that is down for this long are rebuilt on a spare machine: the same on all brokers.
# balance:
#   rebuildAfterMs: 30min

# The broker refuses to start if a later change turns TLS or logins off.
security:
  required: true
