import type { QuireError } from "../../../base/errors.js";
import { connectionLimits } from "../../../base/limits.js";
import type { Clock, Timer } from "../../../base/ports.js";
import type { ClientConnection } from "../../../listener/connections/client-connection.js";
import type { ConnectionRegistry } from "../../../listener/connections/connection-registry.js";
import type { ActiveCall, CallStep } from "../../../listener/grpc/active-call.js";
import { clientIdOf } from "../../../listener/grpc/client-id.js";
import { isLasting } from "../../../listener/grpc/method-rules.js";
import type { ServerConnection } from "../../../wire/transport.js";
import { methodTable } from "../security/method-table.js";

interface OpenConnection {
  readonly listed: ClientConnection;
  /** The streams and long polls. They would not end on their own when the connection is closed. */
  readonly lastingCalls: Set<ActiveCall>;
}

/** Keeps the connections of a gRPC server in the registry, and attributes each call to its connection. */
export class GrpcConnections {
  readonly #registry: ConnectionRegistry;
  readonly #clock: Clock;
  readonly #byAddress = new Map<string, OpenConnection>();

  constructor(registry: ConnectionRegistry, clock: Clock) {
    this.#registry = registry;
    this.#clock = clock;
  }

  accept(connection: ServerConnection): void {
    const { address, isEncrypted, traffic } = connection;
    const lastingCalls = new Set<ActiveCall>();
    let grace: Timer | undefined;
    // Other calls may finish, because one of them may be the request to close this very connection.
    const close = (why: QuireError): void => {
      grace = this.#clock.after(connectionLimits.closeGraceMs, () => connection.destroy());
      connection.close();
      for (const call of [...lastingCalls]) call.end(why);
    };
    const open = { listed: this.#registry.add({ protocol: "grpc", address, isEncrypted, traffic, close }), lastingCalls };
    this.#byAddress.set(address, open);
    connection.onClose(() => {
      grace?.cancel();
      this.#registry.remove(open.listed);
      if (this.#byAddress.get(address) === open) this.#byAddress.delete(address);
    });
  }

  /** Follows the login. */
  readonly step: CallStep = (call) => {
    const { caller } = call.context;
    const open = this.#byAddress.get(caller.address);
    if (open === undefined) return;
    const { listed, lastingCalls } = open;
    listed.countRequest();
    listed.identify(caller, caller.clientId ?? clientIdOf(call));
    if (!isLasting(call, methodTable)) return;
    // Only these calls read records.
    call.context = { ...call.context, subscriptions: listed.subscriptions };
    call.listedConnection = listed;
    lastingCalls.add(call);
    call.onEnd(() => lastingCalls.delete(call));
  };
}
