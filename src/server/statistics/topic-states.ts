import type { NodeId } from "../../base/ids.ts";
import { filterSliced, type Sliced, scan } from "../../base/scheduler/sliced.ts";
import { isInternalTopic } from "../../base/topics/coordinator-topic.ts";
import { sumTiers } from "../../base/topics/tier-sums.ts";
import type { TopicReport, Traffic } from "../../core/links/broker-report.ts";
import type { Placement } from "./placements.ts";
import { RowJoin } from "./row-join.ts";
import type { BrokerState, Snapshot, SnapshotParts, TopicState } from "./snapshot.ts";
import { NO_TRAFFIC, TrafficSum } from "./traffic.ts";

const hasTraffic = ({ recordsIn, recordsOut, bytesIn, bytesOut }: Traffic): boolean =>
  recordsIn + recordsOut + bytesIn + bytesOut > 0;

/** Combines the rows on topics. While the placements stay, a topic whose rows are unchanged keeps its state. */
export class TopicStates {
  readonly #join = new RowJoin(({ topic }: TopicReport) => topic);
  #placements: SnapshotParts["placements"] | undefined;
  #reporters = "";
  #topics = new Map<string, TopicState>();
  #leaders = new Set<NodeId>();
  /** The rows with traffic of each broker. */
  #busy: Set<TopicReport>[] = [];

  *combine({ brokers, placements }: SnapshotParts): Sliced<Pick<Snapshot, "brokers" | "topics" | "traffic">> {
    const reported = new Set(brokers.flatMap(({ info, report }) => (report === undefined ? [] : info.nodeId)));
    const reporters = [...reported].join();
    const lists = brokers.map(({ report }) => report?.topics ?? []);
    const replaced = yield* this.#join.update(lists);
    const isSameShape = replaced !== undefined && placements === this.#placements && reporters === this.#reporters;
    // Earlier snapshots still use the former map.
    const topics = isSameShape && replaced.length === 0 ? this.#topics : new Map<string, TopicState>();
    const stateOf = (placement: Placement): TopicState =>
      topicState(placement, this.#join.rowsOf(placement.topic.name), reported);
    if (!isSameShape) {
      this.#leaders = new Set();
      yield* scan(placements, ([name, placement]) => {
        if (isInternalTopic(name)) return;
        for (const leader of placement.leaders) this.#leaders.add(leader);
        topics.set(name, stateOf(placement));
      });
      this.#busy = [];
      for (const rows of lists) this.#busy.push(new Set(yield* filterSliced(rows, hasTraffic)));
    } else if (replaced.length > 0) {
      yield* scan(this.#topics, ([name, state]) => topics.set(name, state));
      yield* scan(replaced, ({ list, before, row }) => {
        this.#busy[list]?.delete(before);
        if (hasTraffic(row)) this.#busy[list]?.add(row);
        const placement = placements.get(row.topic);
        if (placement !== undefined && topics.has(row.topic)) topics.set(row.topic, stateOf(placement));
      });
    }
    [this.#topics, this.#placements, this.#reporters] = [topics, placements, reporters];
    const states = brokers.map(
      (broker, list): BrokerState => ({ ...broker, traffic: broker.report && sum(this.#busy[list] ?? []) }),
    );
    const isKnown = reported.isSupersetOf(this.#leaders);
    return {
      brokers: states,
      topics,
      traffic: isKnown ? sum(states.flatMap(({ traffic }) => traffic ?? [])) : undefined,
    };
  }
}

function topicState(placement: Placement, reports: readonly TopicReport[], reported: ReadonlySet<NodeId>): TopicState {
  const { topic, leaderless, degraded, leaders, holders } = placement;
  let led = 0;
  let ledBytes = 0;
  let logBytes = 0;
  let incomplete = 0;
  for (const report of reports) {
    led += report.leaders;
    ledBytes += report.ledBytes;
    logBytes += report.logBytes;
    incomplete += report.incomplete;
  }
  // While a leadership moves, neither the former nor the new leader may have reported the partition.
  const isTrafficKnown = led + leaderless >= topic.partitions && reported.isSupersetOf(leaders);
  const traffic = reports.some(hasTraffic) ? sum(reports) : NO_TRAFFIC;
  return {
    topic,
    leaders,
    holders,
    leaderless,
    degraded,
    blocked: placement.blocked,
    unexplained: placement.unexplained,
    moving: placement.moving,
    crowded: placement.crowded,
    losses: placement.losses,
    traffic: isTrafficKnown ? traffic : undefined,
    ledBytes: isTrafficKnown && leaderless === 0 ? ledBytes : undefined,
    tier: topic.settings.tiered === undefined ? undefined : sumTiers(reports),
    reportedBytes: logBytes,
    isSizeKnown: reported.isSupersetOf(holders),
    underReplicated: Math.min(topic.partitions, degraded + incomplete),
    incomplete,
    isReported: isTrafficKnown && leaderless === 0,
  };
}

function sum(parts: Iterable<Traffic>): Traffic {
  const total = new TrafficSum();
  for (const part of parts) total.add(part);
  return total;
}
