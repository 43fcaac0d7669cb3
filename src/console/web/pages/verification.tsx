import { lastCycleText, nextCycleText } from "../../../base/text/verification-words.ts";
import type { ClusterStatistics, VerificationStatus } from "../../../client/index.ts";
import { formatCount } from "../model/format.ts";
import { Condition } from "../parts/mark.tsx";
import { type Column, Table } from "../parts/table.tsx";

interface Row extends VerificationStatus {
  readonly nodeId: number;
}

const columnsAt = (nowMs: number): readonly Column<Row>[] => [
  { title: "Broker", cell: ({ nodeId }) => `Broker ${nodeId}` },
  {
    title: "Last cycle ended",
    main: true,
    cell: (row) =>
      row.overdue ? <Condition severity="warning">{lastCycleText(row, nowMs)}</Condition> : lastCycleText(row, nowMs),
  },
  { title: "Next cycle", cell: (row) => nextCycleText(row, nowMs) },
  { title: "Repaired files", numeric: true, cell: ({ last }) => formatCount(last?.repairedFiles) },
  {
    title: "Damaged files",
    numeric: true,
    cell: ({ damagedFiles }) =>
      damagedFiles > 0 ? <Condition severity="bad">{formatCount(damagedFiles)}</Condition> : "0",
  },
];

/** When each broker last read all its stored data, and what it found. */
export function Verification({ brokers, measuredMs }: Pick<ClusterStatistics, "brokers" | "measuredMs">) {
  const rows = brokers.flatMap(({ nodeId, verification }) => (verification ? [{ ...verification, nodeId }] : []));
  if (rows.length === 0) return null;
  return (
    <section>
      <header class="section-head">
        <h2>Verification of stored data</h2>
      </header>
      <Table label="Verification" columns={columnsAt(measuredMs)} rows={rows} keyOf={({ nodeId }) => nodeId} />
    </section>
  );
}
