import { useSignal } from "@preact/signals";
import { formatBytes } from "../../../console/web/model/format.ts";
import { Preview } from "../../../console/web/pages/preview.tsx";
import { Filter } from "../../../console/web/parts/filter.tsx";
import { FromNow } from "../../../console/web/parts/from-now.tsx";
import { Loaded } from "../../../console/web/parts/state.tsx";
import { type Column, Table } from "../../../console/web/parts/table.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { TokenPages } from "../../../console/web/parts/token-pages.tsx";
import { usePolled } from "../../../console/web/shell/polled.ts";
import { withQuery } from "../../../console/web/shell/requests.ts";
import { changeQuery, route } from "../../../console/web/shell/route.ts";
import type { MqttRetainedAnswer, ShownMqttMessage } from "./mqtt-answers.ts";
import { POLL_MS } from "./mqtt-details.tsx";
import { mqttLink } from "./mqtt-link.ts";
import { HIDDEN_PAYLOAD } from "./mqtt-model.ts";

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
