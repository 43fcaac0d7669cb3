import type { QuireError } from "../../../../base/errors.ts";
import { type NodeId, nodeId } from "../../../../base/ids.ts";
import type { Line } from "../../../../server/routing/peers/pipe.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { ConnectionId } from "../../state/sessions/steps.ts";
import type { CoordinatorNote, Given } from "../coordinator-notes.ts";
import { type Coordination, TICK_MS } from "./coordination.ts";

interface Takeover {
  readonly former: ConnectionId;
  readonly proceed: () => void;
  ticks: number;
}

interface Probe {
  readonly connection: ConnectionId;
  readonly outcome: Promise<boolean>;
  readonly resolve: (isOpen: boolean) => void;
}

const keyOf = ({ host, seat: connectionId }: ConnectionId): string => `${host} ${connectionId}`;

export const brokerOfHost = (host: string): NodeId => nodeId(Number.parseInt(host, 10));

/** The lines of a coordinator to the hosts of its connections. */
export class Hosts {
  readonly #coordination: Coordination;
  readonly #lines = new Map<string, { readonly line: Line; isWelcomed: boolean }>();
  /** The hosts that have connections and no line. */
  #silentTicks = new Map<string, number>();
  readonly #takeovers = new Set<Takeover>();
  readonly #probes = new Map<string, Probe>();

  constructor(coordination: Coordination) {
    this.#coordination = coordination;
  }

  /**
   * Adds the line of a host, and ends its former one. A host has one line, so a late request on its former line cannot
   * follow newer ones.
   */
  add(host: string, line: Line): void {
    const known = { line, isWelcomed: false };
    this.#lines.get(host)?.line.close();
    this.#lines.set(host, known);
    this.#coordination.writer.write({ kind: "confirm" }, () => {
      known.isWelcomed = true;
      line.send(["welcome", this.#connectionsOf(host)] satisfies CoordinatorNote);
      for (const { former } of this.#takeovers) if (former.host === host) this.#askToLeave(former);
    });
  }

  has(host: string, line: Line): boolean {
    return this.#lines.get(host)?.line === line;
  }

  remove(host: string, line: Line): void {
    if (this.has(host, line)) this.#lines.delete(host);
  }

  /** Sends a note to a host. A host without a line learns the result from its next welcome. */
  tell(host: string, note: CoordinatorNote): void {
    const known = this.#lines.get(host);
    if (known?.isWelcomed) known.line.send(note);
  }

  /**
   * Lets the host of a connection store its last messages, acknowledgements and will. Calls `proceed` when it has, or
   * seems to have failed.
   */
  takeOver(former: ConnectionId, proceed: () => void): void {
    if (this.#hasFailed(former.host)) return proceed();
    this.#takeovers.add({ former, proceed, ticks: 0 });
    this.#askToLeave(former);
  }

  /**
   * Resolves to whether a connection is still open. A line alone proves nothing: a stopping broker closes its clients
   * first, and the line of a dead machine lasts for seconds.
   */
  isOpen(connection: ConnectionId): Promise<boolean> {
    const known = this.#probes.get(keyOf(connection));
    if (known !== undefined) return known.outcome;
    const { promise: outcome, resolve } = Promise.withResolvers<boolean>();
    this.#probes.set(keyOf(connection), { connection, outcome, resolve });
    this.#probe(connection);
    return outcome;
  }

  probed(connection: ConnectionId, isOpen: boolean): void {
    this.#probes.get(keyOf(connection))?.resolve(isOpen);
    this.#probes.delete(keyOf(connection));
  }

  /** Call it when the step that ends a connection is written, and when it is applied. */
  left({ host, seat: connectionId }: ConnectionId): void {
    if (this.#probes.size > 0) this.probed({ host, seat: connectionId }, false);
    for (const takeover of this.#takeovers)
      if (takeover.former.seat === connectionId && takeover.former.host === host) this.#proceed(takeover);
  }

  tick(): void {
    const { tables, writer } = this.#coordination;
    const silent = [...tables.sessions.byConnection.hosts(), ...tables.groups.byConnection.hosts()].filter(
      (host) => !this.#lines.has(host),
    );
    this.#silentTicks = new Map(silent.map((host) => [host, (this.#silentTicks.get(host) ?? 0) + 1]));
    for (const [host, ticks] of this.#silentTicks)
      if (ticks % (mqttLimits.graceMs / TICK_MS) === 0) writer.write({ kind: "abandon", host });
    for (const takeover of this.#takeovers) {
      if (++takeover.ticks * TICK_MS > mqttLimits.takeoverMs || this.#hasFailed(takeover.former.host))
        this.#proceed(takeover);
    }
    for (const { connection } of this.#probes.values()) this.#probe(connection);
  }

  close(why: QuireError): void {
    for (const { line } of this.#lines.values()) line.close(why);
    this.#lines.clear();
  }

  /** Whether a host without a line counts as failed. A working host needs a moment to find a new coordinator. */
  #hasFailed(host: string): boolean {
    if (this.#lines.has(host)) return false;
    return (
      !this.#coordination.routing.view.isAlive(brokerOfHost(host)) ||
      (this.#silentTicks.get(host) ?? 0) * TICK_MS > mqttLimits.takeoverMs
    );
  }

  #probe(connection: ConnectionId): void {
    const { host, seat: connectionId } = connection;
    if (this.#hasFailed(host) || this.#coordination.tables.sessions.byConnection.get(connection) === undefined)
      this.probed(connection, false);
    else this.tell(host, ["probe", connectionId]);
  }

  #askToLeave({ host, seat: connectionId }: ConnectionId): void {
    this.tell(host, ["end", connectionId, "taken over"]);
  }

  #proceed(takeover: Takeover): void {
    this.#takeovers.delete(takeover);
    takeover.proceed();
  }

  #connectionsOf(host: string): [number, Given][] {
    const { sessions, groups } = this.#coordination.tables;
    const ofSessions = sessions.byConnection
      .ofHost(host)
      .map(([connectionId, { inflightMessages }]): [number, Given] => [
        connectionId,
        [...(inflightMessages?.values() ?? [])],
      ]);
    return ofSessions.concat(
      groups.byConnection
        .ofHost(host)
        .map(([connectionId, { deliveries }]): [number, Given] => [connectionId, [...deliveries.values()]]),
    );
  }
}
