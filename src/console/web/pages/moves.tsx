import { partitionTitle } from "../../../base/topics/display-name.ts";
import type { MoveDescription, MoveList } from "../../../client/index.ts";
import { formatBytes, plural } from "../model/format.ts";
import { Loaded } from "../parts/state.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { Text } from "../parts/text.tsx";
import { usePolled } from "../shell/polled.ts";

const POLL_MS = 2_000;

const COLUMNS: readonly Column<MoveDescription>[] = [
  {
    title: "Partition",
    cell: (move) => (move.display?.vhost ? partitionTitle(move) : `${move.topic} / ${move.partition}`),
  },
  { title: "Brokers", cell: ({ present, target }) => `${present.join(", ")} → ${target.join(", ")}` },
  {
    title: "Phase",
    cell: ({ phase, obstacle }) => <Text>{obstacle === undefined ? phase : `${phase}: ${obstacle}`}</Text>,
  },
  { title: "To copy", numeric: true, main: true, cell: ({ missingBytes }) => formatBytes(missingBytes) },
];

/** The progress of partitions that move to other brokers. */
export function Moves() {
  const polled = usePolled<MoveList>("/moves", POLL_MS);
  return (
    <section>
      <header class="section-head">
        <h2>Moving partitions</h2>
      </header>
      <Loaded polled={polled} rows={2}>
        {({ moves, totals }) => (
          <>
            <Table
              label="Moves"
              columns={COLUMNS}
              rows={moves}
              keyOf={({ topic, partition }) => `${topic} ${partition}`}
            />
            <p class="muted more">
              {plural(totals.moves, "move")} in all, with {formatBytes(totals.missingBytes)} to copy
            </p>
          </>
        )}
      </Loaded>
    </section>
  );
}
