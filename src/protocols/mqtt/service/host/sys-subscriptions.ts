/** The subscriptions of one connection to the statistics below `$SYS/broker`. */
import { replicaSetId } from "../../../../base/ids.ts";
import { NO_PROPERTIES, type StoredMessage } from "../../model/message.ts";
import { covers } from "../../model/names.ts";
import type { Grant } from "../../model/subscription.ts";
import { Outgoing } from "./outgoing.ts";
import type { Sender } from "./sender.ts";
import type { SessionParts } from "./session-parts.ts";
import type { SysReader } from "./sys-reporter.ts";
import { CLUSTER_NAMES, SYS_NAMES, type SysValues } from "./sys-values.ts";

interface Watched {
  readonly name: string;
  readonly grant: Grant;
  /** The payload that the client has. Undefined before the first one. */
  payload: string | undefined;
  /** Whether the first payload is sent, as a retained message. */
  readonly sendsRetained: boolean;
}

const NO_SOURCE = replicaSetId(-1);
/** Beyond this many waiting values, a slow client gets the others in a later round. */
const QUEUED_MAX = 256;

export const matchesSys = (filter: string): boolean =>
  filter.startsWith("$SYS/") && SYS_NAMES.some((name) => covers(filter, name));

/**
 * Sends the statistics to one connection, with QoS 0 and without a record. They act like retained messages: a
 * subscription gets the present values, and then the changes.
 */
export class SysSubscriptions implements SysReader {
  readonly #session: SessionParts;
  readonly #sender: Sender;
  readonly #byFilter = new Map<string, readonly Watched[]>();
  #queued = 0;

  constructor(session: SessionParts, sender: Sender) {
    this.#session = session;
    this.#sender = sender;
  }

  get needsCluster(): boolean {
    const { access } = this.#session;
    return [...this.#byFilter.values()]
      .flat()
      .some(({ name }) => CLUSTER_NAMES.includes(name) && access.mayReceive(name));
  }

  add(filter: string, grant: Grant, sendsRetained: boolean): void {
    if (this.#session.hasEnded) return;
    const names = SYS_NAMES.filter((name) => covers(filter, name));
    this.#byFilter.set(
      filter,
      names.map((name) => ({ name, grant, payload: undefined, sendsRetained })),
    );
    this.#session.host.sys.add(this);
  }

  has(filter: string): boolean {
    return this.#byFilter.has(filter);
  }

  remove(filter: string): void {
    if (this.#byFilter.delete(filter) && this.#byFilter.size === 0) this.close();
  }

  close(): void {
    this.#byFilter.clear();
    this.#session.host.sys.remove(this);
  }

  offer(values: SysValues): void {
    for (const all of this.#byFilter.values()) {
      for (const watched of all) {
        const payload = values.get(watched.name);
        if (payload === undefined || payload === watched.payload || this.#queued >= QUEUED_MAX) continue;
        // A value that the rules withhold is no dropped message.
        if (this.#session.access.mayReceive(watched.name)) this.#send(watched, payload);
      }
    }
  }

  #send(watched: Watched, payload: string): void {
    const isFirst = watched.payload === undefined;
    watched.payload = payload;
    if (isFirst && !watched.sendsRetained) return;
    const outgoing = new Outgoing(NO_SOURCE, -1, [watched.grant]);
    outgoing.message = messageOf(watched.name, payload);
    outgoing.isRetained = isFirst;
    outgoing.settle = () => {
      this.#queued -= 1;
    };
    this.#queued += 1;
    this.#sender.add(outgoing);
  }
}

const messageOf = (name: string, payload: string): StoredMessage => ({
  name,
  payload: Buffer.from(payload),
  qos: 0,
  retain: true,
  properties: NO_PROPERTIES,
  clientId: "",
  offset: -1,
  timestampMs: 0,
});
