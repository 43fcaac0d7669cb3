import { useSignal } from "@preact/signals";
import type { PartitionStatistics, TopicDescription } from "../../../client/index.ts";
import { formatByteRate, formatBytes, formatCount, UNKNOWN } from "../model/format.ts";
import { parentText } from "../model/growth.ts";
import { Condition } from "../parts/mark.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { withQuery } from "../shell/requests.ts";
import { onTopic } from "../shell/rights.ts";
import { links } from "../shell/route.ts";
import { addPartitions } from "./add-partitions.tsx";

const FEW = 8;
const PAGE = 100;

const COLUMNS: readonly Column<PartitionStatistics>[] = [
  { title: "Partition", cell: ({ partition }) => partition },
  {
    title: "Leader",
    cell: ({ leaderNodeId, parked }) =>
      leaderNodeId === undefined ? (
        <Condition severity="bad">none</Condition>
      ) : (
        `broker ${leaderNodeId}${parked ? " (parked)" : ""}`
      ),
  },
  { title: "Replicas on brokers", cell: (partition) => <Replicas partition={partition} /> },
  { title: "In", numeric: true, main: true, cell: ({ traffic }) => formatByteRate(traffic?.bytesIn) },
  { title: "Out", numeric: true, cell: ({ traffic }) => formatByteRate(traffic?.bytesOut) },
  { title: "Size", numeric: true, cell: ({ logBytes }) => formatBytes(logBytes) },
  { title: "Offsets", numeric: true, cell: (partition) => offsets(partition) },
];

function offsets({ earliest, latest }: PartitionStatistics): string {
  if (earliest === undefined || latest === undefined) return UNKNOWN;
  return earliest === latest ? "empty" : `${earliest}–${latest - 1}`;
}

const Replicas = ({
  partition: { replicaNodeIds, incompleteNodeIds, targetNodeIds },
}: {
  readonly partition: PartitionStatistics;
}) => (
  <span class="replicas">
    {replicaNodeIds.map((nodeId) =>
      incompleteNodeIds.includes(nodeId) ? (
        <span key={nodeId} class="replica missing" title={`The replica on broker ${nodeId} is down or lacks records`}>
          {nodeId}
          <span class="unseen"> (incomplete)</span>
        </span>
      ) : (
        <span key={nodeId} class="replica">
          {nodeId}
        </span>
      ),
    )}
    {targetNodeIds !== undefined && <small>moving to {targetNodeIds.join(", ")}</small>}
  </span>
);

/** 0: no leader. 1: an incomplete replica. 2: healthy. */
const health = ({ leaderNodeId, incompleteNodeIds }: PartitionStatistics): number =>
  leaderNodeId === undefined ? 0 : incompleteNodeIds.length > 0 ? 1 : 2;

/** The partitions, those with problems first. */
export function Partitions({
  topic,
  partitions,
}: {
  readonly topic: TopicDescription;
  readonly partitions: readonly PartitionStatistics[];
}) {
  const shown = useSignal(FEW);
  const sorted = partitions.toSorted((a, b) => health(a) - health(b) || a.partition - b.partition);
  const more = partitions.length - shown.value;
  const parent: Column<PartitionStatistics> = {
    title: "Parent",
    numeric: true,
    cell: ({ partition }) => parentText(topic, partition),
  };
  return (
    <section>
      <header class="section-head">
        <h2>Partitions</h2>
        <ActionButton needs={onTopic("alter", topic.name)} onClick={() => addPartitions(topic.name)}>
          Add partitions
        </ActionButton>
      </header>
      <Table
        label="Partitions"
        columns={topic.growths === undefined ? COLUMNS : [...COLUMNS, parent]}
        rows={sorted.slice(0, shown.value)}
        keyOf={({ partition }) => partition}
        href={({ partition }) => withQuery(links.records(topic.name), { partition })}
      />
      {more > 0 && (
        <button
          type="button"
          class="more"
          onClick={() => {
            shown.value = shown.value === FEW ? PAGE : shown.value + PAGE;
          }}
        >
          Show more of the {formatCount(partitions.length)} partitions
        </button>
      )}
    </section>
  );
}
