const BY_NAME =
  /^QUIRE_(?:\w+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?)$/;
const PORT = /^QUIRE_(?:\w+_)?PORT$/;
const URL = /^(?:tcp|udp|sctp):\/\//;

/**
 * Returns whether Kubernetes has set this environment variable. In each container, Kubernetes sets variables for all
 * Services of the namespace. Each variable begins with the name of its Service. For a Service `quire` or
 * `quire-broker`, the variables look like settings: QUIRE_SERVICE_HOST, QUIRE_BROKER_SERVICE_PORT_GRPC,
 * QUIRE_PORT_9701_TCP_ADDR.
 *
 * Kubernetes sets QUIRE_PORT to a URL. With any other value, such as QUIRE_PORT=9701, the variable is a mistake of the
 * user.
 */
export const isServiceVariable = (name: string, value: string): boolean =>
  BY_NAME.test(name) || (PORT.test(name) && URL.test(value));
