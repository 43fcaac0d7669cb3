import type { AmqpObjects } from "../../../client/index.js";
import { formatCount, formatRate, plural } from "../../../console/web/model/format.js";
import { Choice } from "../../../console/web/parts/choice.js";
import { Page } from "../../../console/web/parts/page.js";
import { PagedTable } from "../../../console/web/parts/paged-table.js";
import { Loaded } from "../../../console/web/parts/state.js";
import type { Column } from "../../../console/web/parts/table.js";
import { Text } from "../../../console/web/parts/text.js";
import { usePolled } from "../../../console/web/shell/polled.js";
import { withQuery } from "../../../console/web/shell/requests.js";
import { links, navigate, route } from "../../../console/web/shell/route.js";
import type { AmqpAnswer } from "./amqp-answers.js";
import { exchangeFeatures, exchangeName, isInUse, pairsText, queueKind } from "./amqp-model.js";

const POLL_MS = 5_000;

const pairs = <Item,>(title: string, of: (item: Item) => Readonly<Record<string, unknown>>): Column<Item> => ({
  title,
  cell: (item) => (
    <small>
      <Text>{pairsText(of(item))}</Text>
    </small>
  ),
});

const count = (
  title: string,
  name: "ready" | "unacknowledged" | "delayed" | "consumers",
): Column<AmqpObjects["queue"]> => ({
  title,
  numeric: true,
  cell: (queue) => <span class={queue[name] ? "" : "muted"}>{formatCount(queue[name])}</span>,
});

function QueueName({ queue: { name, topic, group } }: { readonly queue: AmqpObjects["queue"] }) {
  if (topic === undefined) return <Text>{name}</Text>;
  return (
    <a href={group === undefined ? links.topic(topic) : links.queue(topic, group)}>
      <Text>{name}</Text>
    </a>
  );
}

const QUEUE_COLUMNS: readonly Column<AmqpObjects["queue"]>[] = [
  { title: "Queue", order: "name", cell: (queue) => <QueueName queue={queue} /> },
  { title: "Kind", cell: queueKind },
  { ...count("Ready", "ready"), order: "ready", main: true },
  count("Unacked", "unacknowledged"),
  count("Delayed", "delayed"),
  count("Consumers", "consumers"),
  { title: "In", numeric: true, cell: ({ publishedPerSecond }) => formatRate(publishedPerSecond) },
  { title: "Out", numeric: true, cell: ({ deliveredPerSecond }) => formatRate(deliveredPerSecond) },
  { title: "Policy", cell: ({ policy }) => <Text>{policy}</Text> },
  pairs("Arguments", ({ arguments: { "x-queue-type": _shownAsKind, ...others } }) => others),
];

const EXCHANGE_COLUMNS: readonly Column<AmqpObjects["exchange"]>[] = [
  { title: "Exchange", cell: (exchange) => <Text>{exchangeName(exchange)}</Text> },
  { title: "Type", main: true, cell: ({ type }) => type },
  {
    title: "Bindings",
    cell: ({ vhost, name, bindings }) =>
      bindings === 0 ? (
        <span class="muted">{name === "" ? "every queue" : "none"}</span>
      ) : (
        <a href={withQuery("/amqp", { vhost, kind: "binding", source: name })}>{plural(bindings, "binding")}</a>
      ),
  },
  { title: "Features", cell: exchangeFeatures },
  pairs("Arguments", (exchange) => exchange.arguments),
];

const BINDING_COLUMNS: readonly Column<AmqpObjects["binding"]>[] = [
  { title: "Source", cell: ({ source }) => <Text>{source}</Text> },
  {
    title: "Destination",
    cell: ({ vhost, destination, destinationType: kind }) => (
      <>
        <span class="muted">{kind}</span>{" "}
        <a href={withQuery("/amqp", { vhost, kind, contains: destination })}>
          <Text>{destination}</Text>
        </a>
      </>
    ),
  },
  { title: "Routing key", cell: ({ routingKey }) => <Text>{routingKey}</Text> },
  pairs("Arguments", (binding) => binding.arguments),
];

const POLICY_COLUMNS: readonly Column<AmqpObjects["policy"]>[] = [
  { title: "Policy", cell: ({ name }) => <Text>{name}</Text> },
  { title: "Pattern", cell: ({ pattern }) => <Text>{pattern}</Text> },
  { title: "Applies to", cell: ({ applyTo }) => applyTo },
  { title: "Priority", numeric: true, cell: ({ priority }) => priority },
  pairs("Definition", ({ definition }) => definition),
];

const list =
  <Item extends object>(thing: string, things: string, columns: readonly Column<Item>[]) =>
  (path: string) => (
    <PagedTable
      key={path}
      path={path}
      thing={thing}
      things={things}
      columns={columns}
      keyOf={(item) => ("name" in item ? String(item.name) : JSON.stringify(item))}
      orderDefault="name"
      empty={<p class="empty">No {things}.</p>}
    />
  );

const TABS = [
  { value: "queue", text: "Queues", list: list("queue", "queues", QUEUE_COLUMNS) },
  { value: "exchange", text: "Exchanges", list: list("exchange", "exchanges", EXCHANGE_COLUMNS) },
  { value: "binding", text: "Bindings", list: list("binding", "bindings", BINDING_COLUMNS) },
  { value: "policy", text: "Policies", list: list("policy", "policies", POLICY_COLUMNS) },
] as const;

export function Amqp() {
  const polled = usePolled<AmqpAnswer>("/amqp", POLL_MS);
  return (
    <Page title="AMQP">
      <Loaded polled={polled} rows={12}>
        {({ vhosts }) => <Objects vhosts={vhosts} />}
      </Loaded>
    </Page>
  );
}

function Objects({ vhosts }: AmqpAnswer) {
  const { query } = route.value;
  const vhost = query.get("vhost") ?? (vhosts.find(isInUse) ?? vhosts[0])?.name;
  if (vhost === undefined) return <p class="empty">There is no virtual host that you may see.</p>;
  const tab = TABS.find(({ value }) => value === query.get("kind")) ?? TABS[0];
  const source = query.get("source") ?? undefined;
  const open = (change: Readonly<Record<string, string>>): void =>
    navigate(withQuery("/amqp", { vhost, kind: tab.value, ...change }));
  return (
    <>
      <div class="toolbar">
        <select
          aria-label="Virtual host"
          value={vhost}
          onChange={({ currentTarget }) => open({ vhost: currentTarget.value })}
        >
          {vhosts.map(({ name, queues }) => (
            <option key={name} value={name}>
              {name} ({plural(queues, "queue")})
            </option>
          ))}
        </select>
        <Choice label="Kind of objects" options={TABS} value={tab.value} onChange={(kind) => open({ kind })} />
        {source !== undefined && (
          <span class="muted">
            of the exchange <Text>{source}</Text>
          </span>
        )}
      </div>
      {tab.list(withQuery("/amqp/objects", { kind: tab.value, vhost, source }))}
    </>
  );
}
