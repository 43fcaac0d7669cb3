export interface PortEntry {
  /** The users of the port, such as "Kafka clients". */
  readonly users: string;
  readonly setting: string;
  /** 0 if the system chooses the port. Undefined if the port is off. */
  readonly port: number | undefined;
}

/** The ports of a broker: `grpc`, `peer`, `http`, and the names of its listeners. */
export type PortDirectory = Readonly<Record<string, PortEntry>>;

/** Begins the answer to a client on the port of another protocol. `connect` recognises it, so it must not change. */
export const WRONG_PORT = "wrong port: ";
