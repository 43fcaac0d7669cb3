import type { MqttClient, MqttMappings, MqttPage, MqttSharedGroup, MqttSummary } from "../../../client/index.ts";
import { blocksReadersOf } from "../../../console/web/model/blocked-readers.ts";
import { formatBytes, formatCount, plural, UNKNOWN } from "../../../console/web/model/format.ts";
import { Problems } from "../../../console/web/pages/problems.tsx";
import { Choice } from "../../../console/web/parts/choice.tsx";
import { Figures } from "../../../console/web/parts/figures.tsx";
import { Page } from "../../../console/web/parts/page.tsx";
import { PagedTable } from "../../../console/web/parts/paged-table.tsx";
import { Loaded } from "../../../console/web/parts/state.tsx";
import { type Column, Table } from "../../../console/web/parts/table.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { cluster, measuredMs } from "../../../console/web/shell/cluster.ts";
import { usePolled } from "../../../console/web/shell/polled.ts";
import { withQuery } from "../../../console/web/shell/requests.ts";
import { changeQuery, navigate, route } from "../../../console/web/shell/route.ts";
import { explainDrop } from "../model/losses.ts";
import { DEFAULT_MQTT_TOPIC } from "../model/mapping.ts";
import { ClientPage, count, MessagePage, POLL_MS, SharedGroupPage } from "./mqtt-details.tsx";
import { mqttLink } from "./mqtt-link.ts";
import { Mappings } from "./mqtt-mappings.tsx";
import { expiryText, gapTexts, sinceText, stateText } from "./mqtt-model.ts";
import { Retained } from "./mqtt-retained.tsx";

/** A list scans all sessions, so that of a million is requested every 30 seconds. */
const POLL_MS_PER_SESSION = 0.03;

const TABS = [
  { value: "clients", text: "Clients" },
  { value: "groups", text: "Shared" },
  { value: "retained", text: "Retained" },
  { value: "dropped", text: "Dropped" },
  { value: "mappings", text: "Mappings" },
] as const;

const STATES = [
  { value: "", text: "All" },
  { value: "online", text: "Online" },
  { value: "offline", text: "Offline" },
];

const COUNTS = [
  { ...count("Backlog", "backlog"), order: "backlog", main: true },
  count("In flight", "inflight"),
  { ...count("Lost", "lost"), order: "lost" },
];

const CLIENT_COLUMNS: readonly Column<MqttClient>[] = [
  { title: "Client id", order: "name", cell: ({ clientId }) => <Text>{clientId}</Text> },
  { title: "User", cell: ({ user }) => <Text>{user || UNKNOWN}</Text> },
  { title: "State", cell: (client) => `${stateText(client)} for ${sinceText(client, measuredMs())}` },
  { title: "Expires", cell: (client) => expiryText(client, measuredMs()) },
  count("Subscriptions", "subscriptions"),
  ...COUNTS,
];

const GROUP_COLUMNS: readonly Column<MqttSharedGroup>[] = [
  { title: "Shared group", order: "name", cell: ({ filter }) => <Text>{filter}</Text> },
  count("Members", "members"),
  count("Online", "online"),
  ...COUNTS,
];

const DROPPED_COLUMNS: readonly Column<MqttSummary["dropped"][number]>[] = [
  { title: "Reason", cell: ({ reason }) => reason },
  { title: "Cause", cell: ({ reason }) => <Text>{explainDrop(reason).cause}</Text> },
  { ...count("Messages", "count"), main: true },
];

export function Mqtt() {
  const [client, group, message] = ["client", "group", "message"].map((name) => route.value.query.get(name));
  if (client) return <ClientPage key={client} id={client} />;
  if (group) return <SharedGroupPage key={group} filter={group} />;
  return message ? <MessagePage key={message} name={message} /> : <Overview />;
}

function Overview() {
  const polled = usePolled<MqttSummary>("/mqtt", POLL_MS);
  const topics = [
    { topic: DEFAULT_MQTT_TOPIC },
    ...(usePolled<MqttMappings>("/mqtt/mappings", POLL_MS).answer?.mappings ?? []),
  ];
  const problems =
    cluster.value.answer?.problems.filter(
      (problem) => problem.kind.startsWith("MQTT_") || blocksReadersOf(problem, topics),
    ) ?? [];
  return (
    <Page title="MQTT">
      {problems.length > 0 && <Problems problems={problems} isLinked={false} />}
      <Loaded polled={polled} rows={12}>
        {(summary) => (
          <>
            {gapTexts(summary).map((text) => (
              <p key={text} class="note warning">
                {text}
              </p>
            ))}
            <Totals {...summary} />
            <Lists {...summary} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

const Totals = (summary: MqttSummary) => (
  <Figures
    figures={[
      { name: "Online", value: formatCount(summary.online), more: `${formatCount(summary.offline)} offline` },
      {
        name: "Subscriptions",
        value: formatCount(summary.subscriptions),
        more: plural(summary.sharedGroups, "shared group"),
      },
      {
        name: "Backlog",
        value: formatCount(summary.backlog),
        more: `${formatCount(summary.inflight)} in flight, ${formatCount(summary.outbox)} in the outbox`,
      },
      { name: "Retained", value: formatCount(summary.retained), more: formatBytes(summary.retainedBytes) },
    ]}
  />
);

function Lists(summary: MqttSummary) {
  const { query } = route.value;
  const tab = TABS.find(({ value }) => value === query.get("tab"))?.value ?? "clients";
  const state = query.get("state") ?? "";
  const list = {
    orderDefault: "name",
    pollMs: POLL_MS * Math.max(1, Math.round(((summary.online + summary.offline) * POLL_MS_PER_SESSION) / POLL_MS)),
    warningsOf: (page: MqttPage<unknown>) => gapTexts(page).filter((text) => !gapTexts(summary).includes(text)),
  };
  return (
    <>
      <div class="toolbar">
        <Choice
          label="List"
          options={TABS}
          value={tab}
          onChange={(value) => navigate(withQuery("/mqtt", { tab: value }))}
        />
        {tab === "clients" && (
          <Choice label="State" options={STATES} value={state} onChange={(value) => changeQuery({ state: value })} />
        )}
      </div>
      {tab === "clients" && (
        <PagedTable<MqttClient, MqttPage<MqttClient>>
          key={state}
          {...list}
          path={withQuery("/mqtt/clients", { state })}
          thing="session"
          searched="client id or user"
          columns={CLIENT_COLUMNS}
          keyOf={({ clientId }) => clientId}
          href={({ clientId }) => mqttLink("client", clientId)}
          empty={<p class="empty">No sessions found.</p>}
        />
      )}
      {tab === "groups" && (
        <PagedTable<MqttSharedGroup, MqttPage<MqttSharedGroup>>
          {...list}
          path="/mqtt/groups"
          thing="shared group"
          columns={GROUP_COLUMNS}
          keyOf={({ filter }) => filter}
          href={({ filter }) => mqttLink("group", filter)}
          empty={<p class="empty">No shared groups found.</p>}
        />
      )}
      {tab === "retained" && <Retained />}
      {tab === "dropped" && <Dropped {...summary} />}
      {tab === "mappings" && <Mappings />}
    </>
  );
}

const Dropped = ({ dropped }: MqttSummary) => (
  <>
    <p class="muted">{dropped.length === 0 ? "No" : "These"} messages were dropped since the brokers started.</p>
    {dropped.length > 0 && (
      <Table label="Dropped messages" columns={DROPPED_COLUMNS} rows={dropped} keyOf={({ reason }) => reason} />
    )}
  </>
);
