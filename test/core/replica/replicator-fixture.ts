import { QuireError } from "../../../src/base/errors.ts";
import { type LogIndex, logIndex, nodeId, replicaId, term } from "../../../src/base/ids.ts";
import type { Effect, Event, LogPosition, Message } from "../../../src/core/consensus/types.ts";
import type { Payload } from "../../../src/core/replica/replica-ports.ts";
import { ReplicationBudget } from "../../../src/core/replica/replication-budget.ts";
import { ReplicationDelays } from "../../../src/core/replica/replication-delays.ts";
import { Replicator } from "../../../src/core/replica/replicator.ts";
import type { Frame } from "../../../src/core/storage/log.ts";
import type { Snapshot } from "../../../src/core/storage/replica-store.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { MemoryMetrics } from "../../support/memory-metrics.ts";

export const to = { replicaId: replicaId(2), nodeId: nodeId(2) };
export const at = (index: number, inTerm = 1): LogPosition => ({ index: logIndex(index), term: term(inTerm) });
export const replicateFrom = (
  previous: number,
  through: number,
  onNode = 2,
): Extract<Effect<Payload>, { kind: "replicate" }> => ({
  kind: "replicate",
  to: { ...to, nodeId: nodeId(onNode) },
  term: term(1),
  previous: at(previous),
  through: logIndex(through),
  commit: logIndex(0),
  round: 0,
});

/**
 * A leader of term 1. Its log begins after `logStart`, and its entries must be read from disk unless `cached` is set.
 */
export class Fixture {
  readonly sent: Message<Payload>[] = [];
  readonly events: Event<Payload>[] = [];
  readonly failures: Error[] = [];
  logStart = at(0);
  logBytes = 0;
  reads = 0;
  isLearner = true;
  leads = true;
  hasRoom = true;
  isInTransit = false;
  takesRecords = true;
  read: Promise<Frame[]> = Promise.resolve([]);
  cached: Frame[] | undefined;
  snapshot: Snapshot | undefined;
  /** What the core counts as in flight. */
  inflightBytes = 0;
  match: LogIndex | undefined = logIndex(0);
  readonly clock = new FakeClock();
  readonly metrics = new MemoryMetrics();
  readonly budget: ReplicationBudget;
  readonly replicator: Replicator;

  constructor(budget = new ReplicationBudget(4 * 1024 * 1024)) {
    this.budget = budget;
    this.replicator = new Replicator({
      isLearner: () => this.isLearner,
      log: this.#log(),
      budget,
      inflightBytes: () => this.inflightBytes,
      matchOf: () => this.match,
      delays: new ReplicationDelays(this),
      leads: () => this.leads,
      send: (_, message) => this.sent.push(message) > 0,
      peers: {
        queuedBytes: () => (this.hasRoom ? 0 : Number.POSITIVE_INFINITY),
        takesRecords: () => this.takesRecords,
        trackTransit: () => () => this.isInTransit,
      },
      snapshotForFollower: async () => this.snapshot,
      step: (event) => this.events.push(event),
      failed: (error) => this.failures.push(error),
    });
  }

  /** The core got one report: that nothing was sent. It will repeat its request. */
  get hasSentNothing(): boolean {
    const [event] = this.events;
    return (
      this.sent.length === 0 && this.events.length === 1 && event?.kind === "replicated" && event.through === undefined
    );
  }

  #log(): ConstructorParameters<typeof Replicator>[0]["log"] {
    const fixture = this;
    return {
      get logStart() {
        return fixture.logStart;
      },
      get bytes() {
        return fixture.logBytes;
      },
      readCached: (from) => {
        if (from <= fixture.logStart.index) throw new QuireError("OFFSET_OUT_OF_RANGE", "dropped");
        return fixture.cached;
      },
      read: () => {
        fixture.reads += 1;
        return fixture.read;
      },
    };
  }
}
