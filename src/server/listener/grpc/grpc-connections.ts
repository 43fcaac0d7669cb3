import type { QuireError } from "../../../base/errors.ts";
import { connectionLimits } from "../../../base/limits.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import type { ServerConnection } from "../../../wire/transport.ts";
import type { ClientConnection } from "../connections/client-connection.ts";
import type { ConnectionRegistry } from "../connections/connection-registry.ts";
import type { ActiveCall, CallStep } from "./active-call.ts";
import { clientIdOf, userAgentOf } from "./client-id.ts";
import { isLasting, type MethodRules } from "./method-rules.ts";

export interface GrpcConnectionsOptions {
  readonly protocol: string;
  readonly rules: MethodRules;
  readonly registry: ConnectionRegistry;
  readonly clock: Clock;
}

interface OpenConnection {
  readonly listed: ClientConnection;
  /** The streams and long polls. They would not end on their own when the connection is closed. */
  readonly lastingCalls: Set<ActiveCall>;
}

/** Keeps the connections of a gRPC server in the registry, and gives each call the lane of its connection. */
export class GrpcConnections {
  readonly #options: GrpcConnectionsOptions;
  readonly #byAddress = new Map<string, OpenConnection>();

  constructor(options: GrpcConnectionsOptions) {
    this.#options = options;
  }

  accept(connection: ServerConnection): void {
    const { protocol, registry, clock } = this.#options;
    const { address, isEncrypted, traffic } = connection;
    const lastingCalls = new Set<ActiveCall>();
    let grace: Timer | undefined;
    // Other calls may finish, because one of them may be the request to close this very connection.
    const close = (why: QuireError): void => {
      grace = clock.after(connectionLimits.closeGraceMs, () => connection.destroy());
      connection.close();
      for (const call of [...lastingCalls]) call.end(why);
    };
    const open = { listed: registry.add({ protocol, address, isEncrypted, traffic, close }), lastingCalls };
    this.#byAddress.set(address, open);
    connection.onClose(() => {
      grace?.cancel();
      registry.remove(open.listed);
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
    listed.userAgent ??= userAgentOf(call);
    call.context = { ...call.context, lane: listed.laneOf(caller.principal), subscriptions: listed.log };
    if (!isLasting(call, this.#options.rules)) return;
    call.listedConnection = listed;
    lastingCalls.add(call);
    call.onEnd(() => lastingCalls.delete(call));
  };
}
