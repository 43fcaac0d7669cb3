import { useContext } from "preact/hooks";
import type { OpenTransaction, TransactionList } from "../../../client/index.ts";
import type { AbortAnswer } from "../../api/messages.ts";
import { formatCount, formatDuration, plural, UNKNOWN } from "../model/format.ts";
import { formatPartitions, noneOpenText, omittedText, unreportedText } from "../model/transactions.ts";
import { confirmChange } from "../parts/confirm.tsx";
import { Figures } from "../parts/figures.tsx";
import { Page } from "../parts/page.tsx";
import { Loaded } from "../parts/state.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { toast } from "../parts/toast.tsx";
import { usePolled } from "../shell/polled.ts";
import { Protocols } from "../shell/protocol-pages.ts";
import { pathOf, post } from "../shell/requests.ts";
import { mayChange, onCluster } from "../shell/rights.ts";

const POLL_MS = 2_000;

const COLUMNS: readonly Column<OpenTransaction>[] = [
  { title: "Transaction", cell: ({ id }) => id },
  { title: "Program", cell: ({ description }) => <bdi class="any-length">{description || UNKNOWN}</bdi> },
  { title: "Partitions", cell: (transaction) => <span class="any-length">{formatPartitions(transaction)}</span> },
  { title: "Records", numeric: true, cell: ({ records }) => formatCount(records) },
  { title: "Open for", numeric: true, cell: ({ openMs }) => formatDuration(openMs) },
  { title: "Timeout", numeric: true, cell: ({ timeoutMs }) => formatDuration(timeoutMs) },
];

export function Transactions() {
  const polled = usePolled<TransactionList>("/transactions", POLL_MS);
  const protocols = useContext(Protocols);
  return (
    <Page title="Transactions">
      <Loaded polled={polled}>{(list) => <OpenTransactions list={list} onChange={polled.retry} />}</Loaded>
      {protocols.map(({ TransactionsSection }) => TransactionsSection && <TransactionsSection />)}
    </Page>
  );
}

function OpenTransactions({ list, onChange }: { readonly list: TransactionList; readonly onChange: () => void }) {
  const unreported = unreportedText(list);
  const omitted = omittedText(list);
  const actions: Column<OpenTransaction> = {
    title: "Actions",
    cell: (transaction) => (
      <span class="row-actions">
        <button
          type="button"
          aria-label={`Abort transaction ${transaction.id}`}
          onClick={() => abort(transaction, onChange)}
        >
          Abort
        </button>
      </span>
    ),
  };
  return (
    <>
      {unreported !== undefined && <p class="note warning">{unreported}</p>}
      <Summary list={list} />
      <section class="jobs">
        {list.open.length === 0 ? (
          <p class="empty">
            {noneOpenText(list)} Most transactions end within milliseconds. One that stays open holds up readers, and
            appears here.
          </p>
        ) : (
          <Table
            label="Open transactions"
            columns={mayChange(onCluster("alter")) ? [...COLUMNS, actions] : COLUMNS}
            rows={list.open}
            keyOf={({ id }) => id}
          />
        )}
        {omitted !== undefined && <p class="muted more">{omitted}</p>}
      </section>
    </>
  );
}

function Summary({ list: { open, total, unreportedBrokers, held } }: { readonly list: TransactionList }) {
  const isExact = total <= open.length && unreportedBrokers.length === 0;
  const basis = held === undefined ? "no wait has ended recently" : `median of ${plural(held.count, "recent wait")}`;
  return (
    <Figures
      figures={[
        { name: "Open", value: isExact ? formatCount(total) : total === 0 ? UNKNOWN : `≥ ${formatCount(total)}` },
        { name: "Oldest", value: formatDuration(open[0]?.openMs) },
        { name: "Readers held up", value: formatDuration(held?.p50Ms), more: basis },
        { name: "99th percentile", value: formatDuration(held?.p99Ms), more: held && "on the slowest broker" },
      ]}
    />
  );
}

const abort = ({ id, description, records }: OpenTransaction, onChange: () => void): void =>
  confirmChange({
    title: `Abort transaction ${id}?`,
    children: (
      <>
        {description !== "" && (
          <p>
            Program: <bdi class="any-length">{description}</bdi>
          </p>
        )}
        <p>
          This discards its {plural(records, "record")}. Its offsets and jobs stay unprocessed, and its commit will
          fail. The readers of its partitions continue.
        </p>
      </>
    ),
    action: "Abort the transaction",
    isDangerous: true,
    run: async () => {
      const { outcome } = await post<AbortAnswer>(pathOf("transactions", id, "abort"));
      toast(
        outcome === "aborted"
          ? `Transaction ${id} was aborted`
          : `Nothing was aborted: transaction ${id} was committed first`,
      );
      onChange();
    },
  });
