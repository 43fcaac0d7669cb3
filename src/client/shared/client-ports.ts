import type { Clock, Random } from "../../base/ports.ts";
import type { Dial } from "../../wire/transport.ts";
import type { StartMemberHost } from "../consume/member-messages.ts";
import type { Isolation } from "../queue/isolation.ts";

/**
 * The ports through which the client uses time, randomness, the network, its process and threads. The simulation
 * replaces them.
 */
export interface ClientPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly dial: Dial;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
  /** Returns the name by which operators find this process. */
  readonly processName: () => string;
  /**
   * Starts the member host, which joins groups and sends heartbeats for this client's consumers. Default: a host in the
   * client's own thread.
   */
  readonly startMemberHost?: StartMemberHost;
  /** Shared by all clients of the process. Default: one for this client. @internal */
  readonly isolation?: Isolation;
}
