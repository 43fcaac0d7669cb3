/** The dialogs that drain and replace brokers, and move partitions. */
import type { MovePlan } from "../../../client/index.ts";
import { formatBytes, formatDuration, plural } from "../model/format.ts";
import { change } from "../parts/change.ts";
import { ActionRow, confirmChange } from "../parts/confirm.tsx";
import { CloseRow, Dialog, openDialog } from "../parts/dialog.tsx";
import { Fetched } from "../parts/fetched.tsx";
import { Field, useForm } from "../parts/field.tsx";
import { cluster } from "../shell/cluster.ts";
import { pathOf, withQuery } from "../shell/requests.ts";

export const drainBroker = (nodeId: number): void =>
  confirmChange({
    title: `Drain broker ${nodeId}?`,
    children: (
      <p>Other brokers take over its leaderships until you resume it on the page “Brokers”. It keeps its replicas.</p>
    ),
    action: "Drain the broker",
    run: change(pathOf("brokers", nodeId, "drain"), {}, `Broker ${nodeId} is being drained`),
  });

export const resumeBroker = (nodeId: number): void =>
  confirmChange({
    title: `Resume broker ${nodeId}?`,
    children: (
      <p>Its drain or removal ends, and it can lead partitions again. Replicas that have moved do not return.</p>
    ),
    action: "Resume the broker",
    run: change(pathOf("brokers", nodeId, "resume"), {}, `Broker ${nodeId} is active`),
  });

const Plan = ({ partitions, bytes, estimatedMs, notes, partial }: MovePlan) => (
  <>
    <p>
      {partitions === 0
        ? "There is nothing to move."
        : `The plan changes ${plural(partitions, "partition")}, ` +
          `and copies ${formatBytes(bytes)} in about ${formatDuration(estimatedMs)}.`}
      {partial && " A further plan is needed afterwards."}
    </p>
    {notes.map((note) => (
      <p key={note} class="note">
        {note}
      </p>
    ))}
  </>
);

const startMoves = ({ moves }: MovePlan) =>
  change(
    "/moves",
    { moves: moves.map(({ topic, topicId, partition, target }) => ({ topic, topicId, partition, target })) },
    "The moves have started",
  );

export const rebalance = (): void =>
  openDialog(
    <Dialog title="Rebalance the cluster?">
      <Fetched<MovePlan> path="/cluster/rebalance-plan" fallback={<CloseRow />}>
        {(plan) => (
          <>
            <Plan {...plan} />
            <ActionRow action="Start the moves" isReady={plan.moves.length > 0} run={startMoves(plan)} />
          </>
        )}
      </Fetched>
    </Dialog>,
  );

export const replaceBroker = (nodeId: number): void => openDialog(<ReplaceBroker nodeId={nodeId} />);

function ReplaceBroker({ nodeId }: { readonly nodeId: number }) {
  const [{ successor }, bind] = useForm(() => ({ successor: "0" }));
  const others =
    cluster.value.answer?.brokers.filter(
      (other) => other.nodeId !== nodeId && other.alive && other.state === "active",
    ) ?? [];
  const options = {
    0: "choose a broker",
    ...Object.fromEntries(others.map((other) => [other.nodeId, `broker ${other.nodeId} at ${other.address}`])),
  };
  const replace = change(
    pathOf("brokers", nodeId, "replace"),
    { successor: Number(successor) },
    `Broker ${nodeId} is being replaced`,
  );
  return (
    <Dialog title={`Replace broker ${nodeId}?`}>
      <p>
        The successor receives its replicas. Broker {nodeId} is then removed from the cluster, which cannot be undone.
      </p>
      <Field
        label="Successor"
        options={options}
        note="A new broker appears here when it has joined the cluster."
        {...bind("successor")}
      />
      {successor === "0" ? (
        <CloseRow />
      ) : (
        <Fetched<MovePlan>
          key={successor}
          path={withQuery(pathOf("brokers", nodeId, "replace-plan"), { successor })}
          fallback={<CloseRow />}
        >
          {(plan) => (
            <>
              <Plan {...plan} />
              <ActionRow action="Replace the broker" isDangerous run={replace} />
            </>
          )}
        </Fetched>
      )}
    </Dialog>
  );
}
