import { useSignal } from "@preact/signals";
import { formatBytes } from "../../../console/web/model/format.js";
import { Preview } from "../../../console/web/pages/preview.js";
import { Filter } from "../../../console/web/parts/filter.js";
import { FromNow } from "../../../console/web/parts/from-now.js";
import { Loaded } from "../../../console/web/parts/state.js";
import { type Column, Table } from "../../../console/web/parts/table.js";
import { Text } from "../../../console/web/parts/text.js";
import { TokenPages } from "../../../console/web/parts/token-pages.js";
import { usePolled } from "../../../console/web/shell/polled.js";
import { withQuery } from "../../../console/web/shell/requests.js";
import { changeQuery, route } from "../../../console/web/shell/route.js";
import type { MqttRetainedAnswer, ShownMqttMessage } from "./mqtt-answers.js";
import { POLL_MS } from "./mqtt-details.js";
import { mqttLink } from "./mqtt-link.js";
import { HIDDEN_PAYLOAD } from "./mqtt-model.js";

const COLUMNS: readonly Column<ShownMqttMessage>[] = [
  { title: "MQTT topic", cell: ({ name }) => <Text>{name}</Text> },
  {
    title: "Payload",
    cell: ({ payload }) =>
      payload === undefined ? (
        <span class="muted">{HIDDEN_PAYLOAD}</span>
      ) : (
        <span class="payload mono">
          <Preview data={payload} />
        </span>
      ),
  },
  { title: "QoS", numeric: true, cell: ({ qos }) => qos },
  { title: "Size", numeric: true, main: true, cell: ({ payloadBytes }) => formatBytes(payloadBytes) },
  { title: "Published", numeric: true, cell: ({ timestampMs }) => <FromNow timeMs={timestampMs} isPast /> },
];

/** No `PagedTable`, because the number of matches is unknown. */
export function Retained() {
  const filter = route.value.query.get("filter") ?? "";
  return (
    <>
      <div class="toolbar">
        <Filter
          label="MQTT filter, such as sensors/#"
          value={filter}
          onChange={(value) => changeQuery({ filter: value })}
        />
      </div>
      <Pages key={filter} filter={filter} />
    </>
  );
}

function Pages({ filter }: { readonly filter: string }) {
  const tokens = useSignal<readonly string[]>([]);
  const after = tokens.value.at(-1);
  const polled = usePolled<MqttRetainedAnswer>(withQuery("/mqtt/retained", { filter, after }), POLL_MS);
  return (
    <Loaded polled={polled}>
      {({ items, next }) => (
        <>
          {items.length > 0 && (
            <Table
              label="Retained messages"
              columns={COLUMNS}
              rows={items}
              keyOf={({ name }) => name}
              href={({ name }) => mqttLink("message", name)}
            />
          )}
          {items.length === 0 && (
            <p class="empty">No retained messages found{(next ?? after) !== undefined && " on this page"}.</p>
          )}
          <TokenPages tokens={tokens} next={next} />
        </>
      )}
    </Loaded>
  );
}
