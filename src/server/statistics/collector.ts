import { toQuireError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced, scan } from "../../base/scheduler/sliced.ts";
import type { GroupsView } from "../../core/cluster/group-info.ts";
import type { QueueGroupInfo, QueuesView } from "../../core/cluster/queue-info.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import type { BrokerReport } from "../../core/links/broker-report.ts";
import { Placements } from "./placements.ts";
import { QueueStates } from "./queue-states.ts";
import { combine, connectivityIn, type Snapshot } from "./snapshot.ts";
import { TopicStates } from "./topic-states.ts";

export interface CollectorOptions {
  readonly view: ClusterView;
  readonly groups: GroupsView;
  readonly queues: () => Pick<QueuesView, "version" | "groupsOf">;
  /**
   * Requests the report of a connected broker, which may be this one. Fails after about a second if the broker does not
   * answer.
   */
  readonly ask: (broker: NodeId) => Promise<BrokerReport>;
  readonly clock: Clock;
  readonly lane: Lane;
}

/** The time for which a snapshot is used again. */
const FRESH_MS = 1_000;
/** A large snapshot is used for longer, so that a console costs a few percent of a core: 5 s with 50,000 topics. */
const FRESH_MS_PER_TOPIC = 0.1;

/** The last request to a broker. */
interface Asked {
  /** Undefined while the answer is missing. */
  report: BrokerReport | undefined;
  running: Promise<void> | undefined;
  /** Whether the last request failed. Further requests are sent, but nothing waits for them. */
  hasFailed: boolean;
  /**
   * When the first of the requests ended that got no answer. A broker that starts refuses the request, and is not
   * silent.
   */
  silentSinceMs: number | undefined;
}

/**
 * Collects the reports of all connected brokers, at most once per second and only when somebody asks. All requests
 * share the result.
 */
export class Collector {
  readonly #options: CollectorOptions;
  readonly #placements: Placements;
  readonly #asked = new Map<NodeId, Asked>();
  readonly #states = { topics: new TopicStates(), queues: new QueueStates() };
  #queues: { readonly placements: object; readonly version: number; readonly all: QueueGroupInfo[] } | undefined;
  #snapshot: Promise<Snapshot> | undefined;
  #beganMs = 0;
  #freshMs = FRESH_MS;
  #isRunning = false;

  constructor(options: CollectorOptions) {
    this.#options = options;
    this.#placements = new Placements(options.view);
  }

  /** The time for which the last snapshot is used again. */
  get freshMs(): number {
    return this.#freshMs;
  }

  snapshot(): Promise<Snapshot> {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#snapshot !== undefined && (this.#isRunning || nowMs - this.#beganMs < this.#freshMs))
      return this.#snapshot;
    this.#beganMs = nowMs;
    this.#isRunning = true;
    this.#snapshot = this.#collect().finally(() => {
      this.#isRunning = false;
    });
    return this.#snapshot;
  }

  async #collect(): Promise<Snapshot> {
    const { view, groups, clock, lane } = this.#options;
    for (const nodeId of this.#asked.keys()) if (!view.isAlive(nodeId)) this.#asked.delete(nodeId);
    await Promise.all(view.brokers().map(({ nodeId }) => (view.isAlive(nodeId) ? this.#ask(nodeId) : undefined)));
    const measuredMs = clock.wallMs();
    const brokers = view.brokers().map((info) => {
      const isAlive = view.isAlive(info.nodeId);
      const asked = isAlive ? this.#asked.get(info.nodeId) : undefined;
      const diskHealth = view.diskHealthOf(info.nodeId);
      return { info, isAlive, diskHealth, report: asked?.report, silentSinceMs: asked?.silentSinceMs };
    });
    const { self, controller } = view;
    const { brokenLinks } = connectivityIn({ self, brokers });
    const placements = await runSliced(lane, this.#placements.all(brokenLinks));
    const queues = await runSliced(lane, this.#queuesIn(placements));
    this.#freshMs = Math.max(FRESH_MS, placements.size * FRESH_MS_PER_TOPIC);
    return await runSliced(
      lane,
      combine({ measuredMs, self, controller, brokers, placements, groups: groups.groups(), queues }, this.#states),
    );
  }

  /** Returns the queue groups sorted by topic and name. The list stays the same object until they change. */
  *#queuesIn(placements: ReadonlyMap<string, unknown>): Sliced<QueueGroupInfo[]> {
    const queues = this.#options.queues();
    const { version } = queues;
    if (this.#queues?.placements === placements && this.#queues.version === version) return this.#queues.all;
    const all: QueueGroupInfo[] = [];
    yield* scan(placements.keys(), (topic) => {
      const groups = queues.groupsOf(topic);
      all.push(...(groups.length > 1 ? groups.toSorted((a, b) => (a.name < b.name ? -1 : 1)) : groups));
    });
    this.#queues = { placements, version, all };
    return all;
  }

  /**
   * Requests a new report. Resolves at once if the broker did not answer the last request, so that a paused broker
   * delays only one collection. Statistics matter most while a broker hangs.
   */
  async #ask(nodeId: NodeId): Promise<void> {
    const asked = this.#asked.getOrInsertComputed(nodeId, () => ({
      report: undefined,
      running: undefined,
      hasFailed: false,
      silentSinceMs: undefined,
    }));
    const ended = (report: BrokerReport | undefined, error?: unknown): void => {
      asked.report = report;
      asked.running = undefined;
      asked.hasFailed = report === undefined;
      if (error === undefined || toQuireError(error).reason !== "DEADLINE") asked.silentSinceMs = undefined;
      else {
        asked.silentSinceMs ??= this.#options.clock.wallMs();
        // Without a new request, the broker would count as silent until the next collection.
        if (this.#options.view.isAlive(nodeId)) this.#ask(nodeId).catch(() => undefined);
      }
    };
    asked.running ??= this.#options.ask(nodeId).then(ended, (error: unknown) => ended(undefined, error));
    if (!asked.hasFailed) await asked.running;
  }
}
