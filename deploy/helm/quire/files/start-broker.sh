# Starts the brokers of this pod. All pods have the same template, so that scaling restarts none of them.
set -eu
if [ "$QUIRE_NODE_ID" -le "$FOUNDERS" ]; then
  export QUIRE_PEERS="$FOUNDER_PEERS"
else
  export QUIRE_JOIN="$FOUNDER_ADDRESSES"
fi
# The settings listen at 0.0.0.0, because [::] fails on a node whose kernel has no IPv6.
case "$FIRST_POD_IP" in
  *:*) export QUIRE_LISTEN="${QUIRE_LISTEN:-[::]:9701}" QUIRE_PEER_LISTEN="${QUIRE_PEER_LISTEN:-[::]:9801}" QUIRE_HTTP_LISTEN="${QUIRE_HTTP_LISTEN:-[::]:9601}" ;;
esac
# The pod remains a machine of its own. From a name of this form, the cluster learns which replicas share a node.
if [ -n "${SHARED_NODE:-}" ] && [ -z "${QUIRE_MACHINE:-}" ]; then
  QUIRE_MACHINE="$(printf 'pod-%s@node:%.200s' "$QUIRE_NODE_ID" "$SHARED_NODE")"
  export QUIRE_MACHINE
fi
if [ -f /run/quire/rack/name ]; then
  QUIRE_RACK="$(cat /run/quire/rack/name)"
  export QUIRE_RACK
fi

# The certificate of a new broker may arrive after its pod. The first process of a container ignores signals that it does not handle.
trap 'exit 0' TERM
while [ -n "${QUIRE_TLS_CERT_FILE:-}" ] && [ ! -f "$QUIRE_TLS_CERT_FILE" ]; do
  echo "waiting for $QUIRE_TLS_CERT_FILE; add the certificate of broker $QUIRE_NODE_ID to its Secret, or look at its Certificate"
  sleep 2
done
exec quire server
