import { setMaxListeners } from "node:events";
import { QuireError } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { Leadership } from "../../../../core/replica/replica-ports.ts";
import type { Tables } from "../../state/sessions/tables.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { TICK_MS } from "./coordination.ts";
import { CoordinatorWriter, type StepLog } from "./coordinator-writer.ts";
import type { CoordinatorParts } from "./coordinators.ts";
import type { RequestParts } from "./host-requests.ts";
import { Hosts } from "./hosts.ts";
import { Housekeeping } from "./housekeeping.ts";
import { Matcher } from "./matcher.ts";
import { OutboxRelay } from "./outbox-relay.ts";

/** A successor reads the records of this many ticks again. */
const POSITIONS_TICKS = 2_000 / TICK_MS;

/**
 * One partition of `$mqtt` while this broker leads it. It ends with the term or a failed entry, and its successor
 * begins from the state alone.
 */
export class Coordinator implements RequestParts {
  readonly routing: MqttRouting<CoordinatorParts>;
  readonly tables: Tables;
  readonly writer: CoordinatorWriter;
  readonly hosts: Hosts;
  readonly matcher: Matcher;
  readonly outboxRelay: OutboxRelay;
  readonly #ending = new AbortController();
  readonly signal: AbortSignal = this.#ending.signal;
  readonly #housekeeping: Housekeeping;
  readonly #timer: Timer;
  #ticks = 0;

  constructor(
    routing: MqttRouting<CoordinatorParts>,
    leadership: Leadership,
    { state, rounds }: Pick<StepLog, "state" | "rounds">,
  ) {
    setMaxListeners(0, this.signal);
    this.routing = routing;
    this.tables = state.tables;
    this.writer = new CoordinatorWriter(routing, {
      leadership,
      state,
      rounds,
      completing: (steps) => this.outboxRelay.shipWith(steps),
      signal: this.signal,
      failed: () => (this.signal.aborted ? undefined : leadership.discard(Coordinator)),
    });
    this.hosts = new Hosts(this);
    this.matcher = new Matcher(this);
    this.outboxRelay = new OutboxRelay(this);
    this.#housekeeping = new Housekeeping(this);
    this.#timer = routing.clock.every(TICK_MS, () => this.#tick());
    this.tables.ledger.observer = {
      given: ({ host, seat: connectionId }, given) => this.hosts.tell(host, ["given", connectionId, given]),
      evicted: ({ host, seat: connectionId }, why) => this.hosts.tell(host, ["end", connectionId, why]),
      listEnded: (filter) => this.matcher.forgetIfUnused(filter),
      outboxEntryAdded: (serial) => this.outboxRelay.add(serial),
      due: (timeMs) => (this.#housekeeping.dueMs = Math.min(this.#housekeeping.dueMs, timeMs)),
      dropped: routing.mqtt.dropped.count,
    };
  }

  close(): void {
    if (this.signal.aborted) return;
    const why = new QuireError("NOT_READY", "the coordinator has changed; try again", { retryAfterMs: 20 });
    this.tables.ledger.observer = undefined;
    this.#timer.cancel();
    this.hosts.close(why);
    this.matcher.close();
    this.#ending.abort(why);
  }

  #tick(): void {
    this.hosts.tick();
    this.#housekeeping.tick(++this.#ticks);
    if (this.#ticks % POSITIONS_TICKS === 0) this.matcher.writePositions();
  }
}
