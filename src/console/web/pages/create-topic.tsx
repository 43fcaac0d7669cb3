import { type Signal, useSignal } from "@preact/signals";
import type { TopicDescription } from "../../../client/index.ts";
import { plural } from "../model/format.ts";
import { ActionRow } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { cluster } from "../shell/cluster.ts";
import { post } from "../shell/requests.ts";
import { lacks, onTopic, reasonOf } from "../shell/rights.ts";
import { links } from "../shell/route.ts";

const REPLICAS = 3;

export const createTopic = (): void => openDialog(<CreateTopic />);

function CreateTopic() {
  // Unknown to a user who may not describe the cluster. The cluster refuses too many replicas then.
  const brokers = cluster.value.answer?.brokers.length;
  const name = useSignal("");
  const partitions = useSignal(6);
  const replicas = useSignal(Math.min(REPLICAS, brokers ?? REPLICAS));
  const isCompacted = useSignal(false);
  const needed = onTopic("create", name.value);
  const isForbidden = name.value !== "" && lacks(needed);
  return (
    <Dialog title="Create a topic">
      <label>
        Name
        <input
          type="text"
          class="mono"
          value={name.value}
          autocomplete="off"
          spellcheck={false}
          onInput={({ currentTarget }) => {
            name.value = currentTarget.value.trim();
          }}
        />
        <small>Letters a-z, digits, and . _ -</small>
      </label>
      <label for="new-partitions">
        Partitions
        <NumberField id="new-partitions" value={partitions} max={10_000} />
        <small>At most this many consumers of a group share the work. More can be added later, and none removed.</small>
      </label>
      <label for="new-replicas">
        Replicas
        <NumberField id="new-replicas" value={replicas} max={brokers} />
        <small>Copies of each partition, on different brokers.</small>
      </label>
      <label class="check">
        <input
          type="checkbox"
          checked={isCompacted.value}
          onChange={({ currentTarget }) => {
            isCompacted.value = currentTarget.checked;
          }}
        />
        Keep the latest record of each key, instead of deleting records by age
      </label>
      <p>
        {name.value === "" ? "The topic" : <code>{name.value}</code>} gets {plural(partitions.value, "partition")}.{" "}
        {survival(replicas.value)}
      </p>
      {isForbidden && (
        <p class="note" role="status">
          {reasonOf(needed)}
        </p>
      )}
      <ActionRow
        action="Create"
        isReady={name.value !== "" && !isForbidden && partitions.value >= 1 && replicas.value >= 1}
        run={() =>
          post<TopicDescription>("/topics", {
            name: name.value,
            partitions: partitions.value,
            replicas: replicas.value,
            ...(isCompacted.value && { settings: { cleanup: "compact" } }),
          })
        }
        destination={(created) => links.topic(created.name)}
      />
    </Dialog>
  );
}

const NumberField = ({
  id,
  value,
  max,
}: {
  readonly id: string;
  readonly value: Signal<number>;
  readonly max: number | undefined;
}) => (
  <input
    id={id}
    type="number"
    min="1"
    max={max}
    value={value.value}
    onInput={({ currentTarget }) => {
      value.value = currentTarget.valueAsNumber;
    }}
  />
);

/** The failures that a topic survives whose write and read quorum are the majority of its replicas. */
function survival(replicas: number): string {
  const mayFail = Math.ceil(replicas / 2) - 1;
  if (!(mayFail > 0)) return "They stop while any of their brokers is down.";
  return mayFail === 1 ? "They go on if any one broker fails." : `They go on if any ${mayFail} brokers fail.`;
}
