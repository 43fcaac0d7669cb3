import type { MqttMappings } from "../../../client/index.ts";
import { formatCount } from "../../../console/web/model/format.ts";
import { change } from "../../../console/web/parts/change.ts";
import { ActionRow, confirmChange } from "../../../console/web/parts/confirm.tsx";
import { Dialog, openDialog } from "../../../console/web/parts/dialog.tsx";
import { Field, useForm } from "../../../console/web/parts/field.tsx";
import { ActionButton } from "../../../console/web/parts/permitted.tsx";
import { rowActions } from "../../../console/web/parts/row-actions.tsx";
import { Loaded } from "../../../console/web/parts/state.tsx";
import { type Column, Table } from "../../../console/web/parts/table.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { usePolled } from "../../../console/web/shell/polled.ts";
import { ALTER_CLUSTER, mayChange } from "../../../console/web/shell/rights.ts";
import { links } from "../../../console/web/shell/route.ts";

type Mapping = MqttMappings["mappings"][number];

const POLL_MS = 5_000;

const COLUMNS: readonly Column<Mapping>[] = [
  {
    title: "Filter",
    cell: ({ filter }) => (filter === "" ? <span class="muted">all others</span> : <Text>{filter}</Text>),
  },
  {
    title: "Topic",
    main: true,
    cell: ({ topic, partitions }) => (partitions === 0 ? topic : <a href={links.topic(topic)}>{topic}</a>),
  },
  { title: "Partitions", numeric: true, cell: ({ partitions }) => formatCount(partitions) },
  { title: "Levels", cell: ({ levels }) => levels?.join(", ") ?? <span class="muted">all</span> },
];

export function Mappings() {
  const polled = usePolled<MqttMappings>("/mqtt/mappings", POLL_MS);
  const actions = rowActions<Mapping>(
    ({ filter }) => filter,
    ({ filter }) => ({ Remove: filter !== "" && (() => unmap(filter, polled.retry)) }),
  );
  const columns = mayChange(ALTER_CLUSTER) ? [...COLUMNS, actions] : COLUMNS;
  return (
    <div class="admin-list">
      <div class="toolbar">
        <span class="muted">The first matching filter chooses the Quire topic of an MQTT topic.</span>
        <ActionButton needs={ALTER_CLUSTER} onClick={() => openDialog(<MapFilter onChange={polled.retry} />)}>
          Map a filter
        </ActionButton>
      </div>
      <Loaded polled={polled}>
        {({ mappings, defaultPartitions: partitions }) => (
          <Table
            label="Mappings"
            columns={columns}
            rows={[...mappings, { filter: "", topic: "mqtt", partitions }]}
            keyOf={({ filter }) => filter}
          />
        )}
      </Loaded>
    </div>
  );
}

function MapFilter({ onChange }: { readonly onChange: () => void }) {
  const [form, bind] = useForm(() => ({ filter: "", topic: "", levels: "" }));
  return (
    <Dialog title="Map a filter to a topic">
      <Field label="Filter" note="Such as sensors/#. A mapping with the same filter is replaced." {...bind("filter")} />
      <Field label="Topic" {...bind("topic")} />
      <Field
        label="Levels"
        note="Optional: the levels that choose the partition, such as 2,4 for Sparkplug, or all."
        {...bind("levels")}
      />
      <p>
        New messages with matching MQTT topics go to this Quire topic, whose readers can see them. Earlier records stay
        in their topic.
      </p>
      <ActionRow
        action="Map the filter"
        isReady={form.filter !== "" && form.topic !== ""}
        run={change("/mqtt/map", form, "The filter was mapped", onChange)}
      />
    </Dialog>
  );
}

const unmap = (filter: string, onChange: () => void): void =>
  confirmChange({
    title: `Remove the mapping of ${filter}?`,
    children: <p>New messages go to the topic of the next matching filter. Earlier records stay in their topic.</p>,
    action: "Remove the mapping",
    isDangerous: true,
    run: change("/mqtt/unmap", { filter }, "The mapping was removed", onChange),
  });
