/** The `host:port` at which clients reach each listener of a broker, by the name of its protocol. */
export type AddressByProtocol = Readonly<Record<string, string>>;

/** Kubernetes accepts such a name for a port. */
export const PROTOCOL_NAME = /^[a-z][a-z0-9]{0,14}$/;

/** `listeners` is absent instead of empty. */
export interface HasListeners {
  readonly listeners?: AddressByProtocol;
}

/** The metadata and the links store the address of Kafka in a field of its own. */
export interface EncodedListeners extends HasListeners {
  readonly kafkaAddress?: string;
}

export const hasListeners = (listeners: AddressByProtocol): HasListeners =>
  Object.keys(listeners).length > 0 ? { listeners } : {};

export function encodeListeners<Broker extends HasListeners>({
  listeners = {},
  ...broker
}: Broker): Omit<Broker, "listeners"> & EncodedListeners {
  const { kafka: kafkaAddress, ...others } = listeners;
  return { ...broker, ...(kafkaAddress !== undefined && { kafkaAddress }), ...hasListeners(others) };
}

export const listenersIn = ({ kafkaAddress = "", listeners }: EncodedListeners): AddressByProtocol => ({
  ...(kafkaAddress !== "" && { kafka: kafkaAddress }),
  ...listeners,
});

export function decodeListeners<Broker extends EncodedListeners>(
  encoded: Broker,
): Omit<Broker, keyof EncodedListeners> & HasListeners {
  const { kafkaAddress: _kafkaAddress, listeners: _listeners, ...broker } = encoded;
  return { ...broker, ...hasListeners(listenersIn(encoded)) };
}

/** Returns a field for each listener, such as `kafkaAddress`, for logs and for the JSON of `quire dev`. */
export const addressFields = (listeners: AddressByProtocol = {}): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(listeners).map(([name, address]) => [`${name}Address`, address]));
