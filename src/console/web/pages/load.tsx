import type { ClusterLoad, LoadSource } from "../../../client/index.ts";
import { formatRate, formatShare, UNKNOWN } from "../model/format.ts";
import { missingLoadTexts, sourceName } from "../model/load.ts";
import { Page } from "../parts/page.tsx";
import { Loaded } from "../parts/state.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { usePolled } from "../shell/polled.ts";
import { mayChange, onCluster } from "../shell/rights.ts";
import { ClientName, CloseButton, ConnectionName } from "./connections.tsx";

const POLL_MS = 2_000;

const RATE_COLUMNS: readonly Column<LoadSource>[] = [
  { title: "Busy", numeric: true, main: true, cell: ({ busy }) => formatShare(busy) },
  { title: "Operations", numeric: true, cell: ({ operations }) => formatRate(operations) },
  { title: "Waiting", numeric: true, cell: ({ waiting }) => formatShare(waiting) },
];

const nameColumn = (title: string): Column<LoadSource> => ({
  title,
  cell: (source) => <bdi class="client-text">{sourceName(source)}</bdi>,
});

const CLIENT_COLUMNS: readonly Column<LoadSource>[] = [
  { title: "Client", cell: ({ client }) => client && <ClientName {...client} /> },
  { title: "User", cell: ({ client }) => <bdi class="client-text">{client?.user || UNKNOWN}</bdi> },
  { title: "Connection", cell: ({ name, client }) => client && <ConnectionName id={name} {...client} /> },
];

const actionsColumn = (onChange: () => void): Column<LoadSource> => ({
  title: "Actions",
  cell: ({ name, client }) => client && <CloseButton connection={{ id: name, ...client }} onChange={onChange} />,
});

export function Load() {
  const polled = usePolled<ClusterLoad>("/load", POLL_MS);
  const actions = mayChange(onCluster("alter")) ? [actionsColumn(polled.retry)] : [];
  return (
    <Page title="Load">
      <Loaded polled={polled}>
        {(load) => {
          const ofKind = (kind: LoadSource["kind"]) => load.sources.filter((source) => source.kind === kind);
          return (
            <div class="connections">
              {missingLoadTexts(load).map((text) => (
                <p key={text} class="note warning">
                  {text}
                </p>
              ))}
              <p class="muted">
                The last seconds, summed over all brokers. Busy: 100 % is one core. Operations: such as appends to one
                partition. Waiting: the share of the time in which work waited for its turn.
              </p>
              <Sources title="Busiest users" columns={[nameColumn("User"), ...RATE_COLUMNS]} rows={ofKind("user")} />
              <Sources
                title="Busiest connections"
                columns={[...CLIENT_COLUMNS, ...RATE_COLUMNS, ...actions]}
                rows={ofKind("connection")}
              />
              <Sources
                title="Background work"
                columns={[nameColumn("Kind"), ...RATE_COLUMNS]}
                rows={ofKind("background")}
              />
            </div>
          );
        }}
      </Loaded>
    </Page>
  );
}

const Sources = ({
  title,
  columns,
  rows,
}: {
  readonly title: string;
  readonly columns: readonly Column<LoadSource>[];
  readonly rows: readonly LoadSource[];
}) => (
  <section>
    <h2>{title}</h2>
    {rows.length === 0 ? (
      <p class="empty">No work in the last seconds.</p>
    ) : (
      <Table label={title} columns={columns} rows={rows} keyOf={({ name }) => name} />
    )}
  </section>
);
