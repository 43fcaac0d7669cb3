import type {
  BrokerStatistics,
  ClusterStatistics,
  GroupStatistics,
  LoadSource,
  QueueStatistics,
  Statistics,
  TopicStatistics,
} from "../../client/index.ts";
import { diskUse } from "../../console/web/model/broker-resources.ts";
import { missingLoadTexts, sourceName } from "../../console/web/model/load.ts";
import { clientText } from "./top-columns.ts";
import type { OrderOf, TopState } from "./top-state.ts";

/** The part of the client that `quire top` uses. */
export type StatisticsSource = Pick<Statistics, "cluster" | "topics" | "groups" | "queues" | "load">;

/** The rows of the chosen view, in order. */
export type TopRows =
  | { readonly view: "topics"; readonly rows: readonly TopicStatistics[] }
  | { readonly view: "groups"; readonly rows: readonly GroupStatistics[] }
  | { readonly view: "queues"; readonly rows: readonly QueueStatistics[] }
  | { readonly view: "load"; readonly rows: readonly LoadSource[] }
  | { readonly view: "brokers"; readonly rows: readonly BrokerStatistics[] };

export interface TopSample {
  readonly cluster: ClusterStatistics;
  readonly list: TopRows;
  /** The number of rows that the filter selects. `list` may have fewer. */
  readonly total: number;
  /** Say why the list is incomplete. */
  readonly notes?: readonly string[];
}

/** The maximum number of rows in a sample. It is the maximum page size of the API. */
export const ROWS_MAX = 1_000;

/** @param rowsMax 1 to `ROWS_MAX` */
export async function takeSample(
  source: StatisticsSource,
  state: TopState,
  { rowsMax, ...limits }: { readonly rowsMax: number; readonly signal: AbortSignal; readonly timeoutMs?: number },
): Promise<TopSample> {
  const page = { contains: state.filter, pageSize: rowsMax, ...limits };
  if (state.view === "topics") {
    const [cluster, { items, total }] = await Promise.all([
      source.cluster(limits),
      source.topics({ ...page, order: state.orders.topics }),
    ]);
    return { cluster, list: { view: "topics", rows: items }, total };
  }
  if (state.view === "groups") {
    const [cluster, { items, total }] = await Promise.all([
      source.cluster(limits),
      source.groups({ ...page, withKafka: true, order: state.orders.groups }),
    ]);
    return { cluster, list: { view: "groups", rows: items }, total };
  }
  if (state.view === "queues") {
    const [cluster, { items, total }] = await Promise.all([
      source.cluster(limits),
      source.queues({ ...page, order: state.orders.queues }),
    ]);
    return { cluster, list: { view: "queues", rows: items }, total };
  }
  if (state.view === "load") {
    const [cluster, load] = await Promise.all([source.cluster(limits), source.load(limits)]);
    const order = state.orders.load;
    const rows = load.sources.filter((row) =>
      [row.kind, sourceName(row), row.client?.user, clientText(row)].join(" ").includes(state.filter),
    );
    if (order !== "cost") rows.sort((a, b) => b[order] - a[order]);
    const list = { view: "load", rows: rows.slice(0, rowsMax) } as const;
    return { cluster, list, total: rows.length, notes: missingLoadTexts(load) };
  }
  const cluster = await source.cluster(limits);
  const rows = sortBrokers(cluster.brokers, state.orders.brokers).filter(({ nodeId, address }) =>
    `${nodeId} ${address}`.includes(state.filter),
  );
  return { cluster, list: { view: "brokers", rows }, total: rows.length };
}

const WEIGHTS: Readonly<Record<OrderOf<"brokers">, (broker: BrokerStatistics) => number>> = {
  traffic: ({ traffic }) => (traffic === undefined ? 0 : traffic.bytesIn + traffic.bytesOut),
  disk: (broker) => diskUse(broker)?.used ?? 0,
  delay: ({ eventLoopDelayMs = 0, syncMs = 0 }) => Math.max(eventLoopDelayMs, syncMs),
  number: () => 0,
};

/** Brokers that are down come first in every order except that by number. */
function sortBrokers(brokers: readonly BrokerStatistics[], order: OrderOf<"brokers">): BrokerStatistics[] {
  if (order === "number") return [...brokers];
  const weight = WEIGHTS[order];
  return [...brokers].sort((a, b) => Number(a.alive) - Number(b.alive) || weight(b) - weight(a) || a.nodeId - b.nodeId);
}
