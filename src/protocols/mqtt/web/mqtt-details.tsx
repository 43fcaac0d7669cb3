/** The pages of one MQTT session, shared group and retained message. */

import type { ComponentChildren } from "preact";
import type { MqttCounts, MqttSharedGroupDetail, MqttSubscription } from "../../../client/index.ts";
import type { CountAnswer } from "../../../console/api/messages.ts";
import { formatCount, formatDuration, formatTime, plural } from "../../../console/web/model/format.ts";
import { isWhole, ValueView } from "../../../console/web/pages/value-view.tsx";
import { confirmChange } from "../../../console/web/parts/confirm.tsx";
import { Figures } from "../../../console/web/parts/figures.tsx";
import { Page } from "../../../console/web/parts/page.tsx";
import { ActionButton } from "../../../console/web/parts/permitted.tsx";
import { Loaded } from "../../../console/web/parts/state.tsx";
import { type Column, Table } from "../../../console/web/parts/table.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { toast } from "../../../console/web/parts/toast.tsx";
import { measuredMs } from "../../../console/web/shell/cluster.ts";
import { usePolled } from "../../../console/web/shell/polled.ts";
import { zone } from "../../../console/web/shell/preferences.ts";
import { post, withQuery } from "../../../console/web/shell/requests.ts";
import { onCluster } from "../../../console/web/shell/rights.ts";
import type { MqttClientAnswer, ShownMqttMessage } from "./mqtt-answers.ts";
import { mqttLink } from "./mqtt-link.ts";
import {
  DELETE_RETAINED_EFFECT,
  DELETE_SESSION_EFFECT,
  expiryText,
  type Fact,
  HIDDEN_PAYLOAD,
  hostText,
  messageFacts,
  optionsText,
  sinceText,
  stateText,
} from "./mqtt-model.ts";

export const POLL_MS = 3_000;

export const count = <Name extends string>(
  title: string,
  name: Name,
): Column<{ readonly [Key in NoInfer<Name>]?: number | undefined }> => ({
  title,
  numeric: true,
  cell: (item) => <span class={item[name] ? "" : "muted"}>{formatCount(item[name])}</span>,
});

const FILTERS_SHOWN = 1_000;

const SUBSCRIPTION_COLUMNS: readonly Column<MqttSubscription>[] = [
  {
    title: "Filter",
    cell: ({ filter }) =>
      filter.startsWith("$share/") ? (
        <a href={mqttLink("group", filter)}>
          <Text>{filter}</Text>
        </a>
      ) : (
        <Text>{filter}</Text>
      ),
  },
  { title: "QoS", cell: ({ qos }) => qos },
  { title: "Options", cell: optionsText },
  { ...count("Backlog", "backlog"), main: true },
];

const MEMBER_COLUMNS: readonly Column<MqttSharedGroupDetail["clients"][number]>[] = [
  { title: "Member", cell: ({ clientId }) => <Text>{clientId}</Text> },
  { title: "State", main: true, cell: stateText },
  count("In flight", "inflight"),
];

const above = (tab: string) => ({ href: withQuery("/mqtt", { tab }), text: "MQTT" });

const countFigures = ({ backlog, inflight, lost }: MqttCounts) =>
  Object.entries({ Backlog: backlog, "In flight": inflight, Lost: lost }).map(([name, value]) => ({
    name,
    value: formatCount(value),
  }));

const Section = ({ title, children }: { readonly title: string; readonly children: ComponentChildren }) => (
  <section>
    <header class="section-head">
      <h2>{title}</h2>
    </header>
    {children}
  </section>
);

const Facts = ({ facts }: { readonly facts: readonly Fact[] }) => (
  <dl class="facts">
    {facts.map(([name, value]) => (
      <>
        <dt>{name}</dt>
        <dd>
          <Text>{value}</Text>
        </dd>
      </>
    ))}
  </dl>
);

interface MessageProps {
  readonly message: ShownMqttMessage;
  readonly further: Fact;
  /** The address of the whole payload. A will has none. */
  readonly download?: string;
}

const Message = ({ message: { payload, ...message }, further, download }: MessageProps) => (
  <div class="data">
    <Facts facts={[...messageFacts(message), further]} />
    {payload === undefined ? (
      <p class="muted">The payload is {HIDDEN_PAYLOAD}.</p>
    ) : (
      <ValueView key={payload.kind} data={payload} />
    )}
    {payload !== undefined && !isWhole(payload) && download !== undefined && (
      <p>
        <a class="button" href={download} download>
          Download the payload
        </a>
      </p>
    )}
  </div>
);

export function ClientPage({ id }: { readonly id: string }) {
  const polled = usePolled<MqttClientAnswer>(withQuery("/mqtt/client", { id }), POLL_MS);
  const actions = polled.answer && (
    <ActionButton needs={onCluster("alter")} onClick={() => deleteSession(id)}>
      Delete session
    </ActionButton>
  );
  return (
    <Page title={id} above={above("clients")} actions={actions}>
      <Loaded polled={polled}>
        {(client) => (
          <>
            <Figures figures={countFigures(client)} />
            <Facts
              facts={[
                ["State", `${stateText(client)} for ${sinceText(client, measuredMs())}`],
                ["User", client.user || "no login"],
                ["Expires", expiryText(client, measuredMs())],
              ]}
            />
            {client.nodeId !== undefined && (
              <p class={client.queued === undefined ? "note warning" : "muted"}>{hostText(client)}</p>
            )}
            <Section title="Subscriptions">
              {client.filters.length === 0 ? (
                <p class="empty">No subscriptions found.</p>
              ) : (
                <Table
                  label="Subscriptions"
                  columns={SUBSCRIPTION_COLUMNS}
                  rows={client.filters.slice(0, FILTERS_SHOWN)}
                  keyOf={({ filter }) => filter}
                />
              )}
              {client.filters.length > FILTERS_SHOWN && (
                <p class="muted">These are the oldest subscriptions. The command quire mqtt client lists all.</p>
              )}
            </Section>
            <Section title="Will">
              {client.will === undefined ? (
                <p class="empty">No will.</p>
              ) : (
                <Message message={client.will} further={["Delay", formatDuration(client.willDelayMs)]} />
              )}
            </Section>
          </>
        )}
      </Loaded>
    </Page>
  );
}

export function SharedGroupPage({ filter }: { readonly filter: string }) {
  const polled = usePolled<MqttSharedGroupDetail>(withQuery("/mqtt/group", { filter }), POLL_MS);
  return (
    <Page title={filter} above={above("groups")}>
      <Loaded polled={polled}>
        {({ clients, members, online, ...counts }) => (
          <>
            <Figures
              figures={[
                { name: "Members", value: formatCount(members), more: `${formatCount(online)} online` },
                ...countFigures(counts),
              ]}
            />
            <Table
              label="Members"
              columns={MEMBER_COLUMNS}
              rows={clients}
              keyOf={({ clientId }) => clientId}
              href={({ clientId }) => mqttLink("client", clientId)}
            />
            {clients.length < members && <p class="muted">And {plural(members - clients.length, "other member")}.</p>}
          </>
        )}
      </Loaded>
    </Page>
  );
}

export function MessagePage({ name }: { readonly name: string }) {
  const polled = usePolled<ShownMqttMessage>(withQuery("/mqtt/message", { name }), POLL_MS);
  const actions = polled.answer && (
    <ActionButton needs={onCluster("alter")} onClick={() => deleteMessage(name)}>
      Delete message
    </ActionButton>
  );
  return (
    <Page title={name} above={above("retained")} actions={actions}>
      <Loaded polled={polled}>
        {(message) => (
          <Message
            message={message}
            download={withQuery("/api/mqtt/payload", { name })}
            further={["Published", formatTime(message.timestampMs, measuredMs(), zone.value)]}
          />
        )}
      </Loaded>
    </Page>
  );
}

const deleteSession = (id: string): void =>
  confirmChange({
    title: "Delete this session?",
    children: (
      <p>
        This deletes the session <Text>{id}</Text>. {DELETE_SESSION_EFFECT}
      </p>
    ),
    action: "Delete the session",
    isDangerous: true,
    run: () => post("/mqtt/delete-session", { id }).then(() => toast("The session was deleted")),
    destination: () => above("clients").href,
  });

const deleteMessage = (filter: string): void =>
  confirmChange({
    title: "Delete this retained message?",
    children: (
      <p>
        New subscribers of <Text>{filter}</Text> no longer get it. {DELETE_RETAINED_EFFECT}
      </p>
    ),
    action: "Delete the message",
    isDangerous: true,
    run: () =>
      post<CountAnswer>("/mqtt/delete-retained", { filter }).then((answer) =>
        toast(`Deleted ${plural(answer.count, "retained message")}`),
      ),
    destination: () => above("retained").href,
  });
