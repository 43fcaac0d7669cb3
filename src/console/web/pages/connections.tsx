import type { ConnectionDescription, ConnectionSubscription } from "../../../client/index.ts";
import type { ClientRow, ClientsAnswer, JoinedConnections } from "../../api/messages.ts";
import {
  CLOSE_EFFECT,
  furtherText,
  kindText,
  missingBrokerTexts,
  sortedSubscriptions,
  subscriptionName,
} from "../model/connections.ts";
import { formatByteRate, formatCount, formatDuration, formatRate, plural, UNKNOWN } from "../model/format.ts";
import { confirmChange } from "../parts/confirm.tsx";
import { usePageOf } from "../parts/names.tsx";
import { Page } from "../parts/page.tsx";
import { PagedTable } from "../parts/paged-table.tsx";
import type { Column } from "../parts/table.tsx";
import { toast } from "../parts/toast.tsx";
import { pathOf, post, RequestError, withQuery } from "../shell/requests.ts";
import { mayChange, onCluster } from "../shell/rights.ts";
import { links, route } from "../shell/route.ts";

const SUBSCRIPTIONS_SHOWN = 3;

interface ConnectionProps {
  readonly connection: ConnectionDescription;
}

type Closable = Pick<ConnectionDescription, "id" | "protocol" | "address" | "user" | "clientId">;

const USER: Column<ConnectionDescription> = { title: "User", cell: (connection) => <User connection={connection} /> };

const ACTIVITY: readonly Column<ConnectionDescription>[] = [
  { title: "Subscriptions", cell: (connection) => <Subscriptions connection={connection} /> },
  { title: "In", numeric: true, order: "bytesIn", cell: ({ bytesIn }) => formatByteRate(bytesIn) },
  { title: "Out", numeric: true, order: "bytesOut", cell: ({ bytesOut }) => formatByteRate(bytesOut) },
  { title: "Requests", numeric: true, order: "requests", cell: ({ requests }) => formatRate(requests) },
  { title: "Open for", numeric: true, order: "age", cell: ({ openMs }) => formatDuration(openMs) },
];

const COLUMNS: readonly Column<ConnectionDescription>[] = [
  { title: "Client", cell: (connection) => <ClientName {...connection} /> },
  USER,
  { title: "Connection", cell: (connection) => <ConnectionName {...connection} /> },
  ...ACTIVITY,
];

const actionsColumn = (onChange: () => void): Column<ConnectionDescription> => ({
  title: "Actions",
  cell: (connection) => <CloseButton connection={connection} onChange={onChange} />,
});

const CLIENT_COLUMNS: readonly Column<ClientRow>[] = [
  {
    title: "Client",
    cell: ({ clientId, client, ids, address }) => (
      <ClientName clientId={clientId} address={ids.length > 1 ? client.host : address} />
    ),
  },
  USER,
  { title: "Connections", cell: (row) => (row.ids.length > 1 ? <Brokers {...row} /> : <ConnectionName {...row} />) },
  ...ACTIVITY,
];

const clientActionsColumn = (onChange: () => void): Column<ClientRow> => ({
  title: "Actions",
  cell: (row) =>
    row.ids.length === 1 ? (
      <CloseButton connection={row} onChange={onChange} />
    ) : (
      <span class="row-actions">
        <button
          type="button"
          aria-label={`Close the connections of ${row.clientId || row.client.host}`}
          onClick={() => closeClient(row, onChange)}
        >
          Close
        </button>
      </span>
    ),
});

const SEARCHED = "user, client, address or topic";
const CLIENTS_POLL_MS = 4_000;
const CLIENTS = { href: "/connections", text: "Connections" };

/** One row for each client program. With parameters, the connections of one program, or those of all. */
export function Connections() {
  const { query } = route.value;
  if (query.has("all"))
    return (
      <Page key="all" title="All connections" above={CLIENTS}>
        <SingleConnections path="/connections" />
      </Page>
    );
  if (!query.has("protocol")) return <Clients />;
  const client = Object.fromEntries(["protocol", "host", "user", "clientId", "id"].map((n) => [n, query.get(n) ?? ""]));
  const path = withQuery("/client-connections", client);
  return (
    <Page key={path} title={client["clientId"] || `Client at ${client["host"]}`} above={CLIENTS}>
      <SingleConnections path={path} />
    </Page>
  );
}

const warningsOf = ({ part, ...answer }: JoinedConnections): string[] => [
  ...missingBrokerTexts(answer),
  ...(part === undefined
    ? []
    : [
        `This list is incomplete: it covers ${formatCount(part.joined)} of ${formatCount(part.connections)} ` +
          "connections. The filter searches all of them.",
      ]),
];

/** The oldest comes first, so that no row moves away from a pointer that is about to close it. */
const Clients = () => (
  <Page title="Connections">
    <div class="connections">
      <PagedTable<ClientRow, ClientsAnswer>
        path="/clients"
        thing="client"
        searched={SEARCHED}
        columns={CLIENT_COLUMNS}
        actions={mayChange(onCluster("alter")) ? clientActionsColumn : undefined}
        tools={() => <a href="/connections?all=true">All connections</a>}
        keyOf={({ client }) => JSON.stringify(client)}
        href={({ client }) => withQuery("/connections", { ...client })}
        orderDefault="age"
        pollMs={CLIENTS_POLL_MS}
        warningsOf={warningsOf}
        empty={<p class="empty">No connections.</p>}
      />
    </div>
  </Page>
);

const SingleConnections = ({ path }: { readonly path: string }) => (
  <div class="connections">
    <PagedTable<ConnectionDescription, JoinedConnections>
      path={path}
      thing="connection"
      searched={SEARCHED}
      columns={COLUMNS}
      actions={mayChange(onCluster("alter")) ? actionsColumn : undefined}
      keyOf={({ id }) => id}
      orderDefault="age"
      warningsOf={warningsOf}
      empty={<p class="empty">No connections.</p>}
    />
  </div>
);

const Brokers = ({ protocol, tls, ids, nodeIds }: ClientRow) => (
  <span class="two-lines">
    <span>
      {protocol} {tls && <span class="tag">TLS</span>} to {plural(nodeIds.length, "broker")}
    </span>
    <small>{plural(ids.length, "connection")}</small>
  </span>
);

export const CloseButton = ({
  connection,
  onChange,
}: {
  readonly connection: Closable;
  readonly onChange: () => void;
}) => (
  <span class="row-actions">
    <button type="button" aria-label={`Close connection ${connection.id}`} onClick={() => close(connection, onChange)}>
      Close
    </button>
  </span>
);

export const ConnectionName = ({
  id,
  nodeId,
  protocol,
  tls,
}: Pick<ConnectionDescription, "id" | "nodeId" | "protocol"> & { readonly tls?: boolean }) => (
  <span class="two-lines">
    <span>
      {protocol} {tls && <span class="tag">TLS</span>} to <a href={links.broker(nodeId)}>broker {nodeId}</a>
    </span>
    <small>{id}</small>
  </span>
);

export const ClientName = ({ clientId, address }: Pick<ConnectionDescription, "clientId" | "address">) => (
  <span class="two-lines">
    {clientId === "" ? <span class="muted">no client id</span> : <bdi class="client-text">{clientId}</bdi>}
    <small>{address}</small>
  </span>
);

function User({ connection: { user, credential, otherUsers } }: ConnectionProps) {
  if (user === undefined) return <span class="muted">{UNKNOWN}</span>;
  return (
    <span class="two-lines">
      <bdi class="client-text">{user}</bdi>
      <small title={otherUsers.join(", ")}>
        {credential}
        {otherUsers.length > 0 && `, and ${plural(otherUsers.length, "other user")}`}
      </small>
    </span>
  );
}

function Subscriptions({ connection }: ConnectionProps) {
  const all = sortedSubscriptions(connection);
  const further = furtherText(connection, SUBSCRIPTIONS_SHOWN);
  if (all.length === 0 && further === undefined) return <span class="muted">{UNKNOWN}</span>;
  return (
    <div class="subscriptions">
      {all.slice(0, SUBSCRIPTIONS_SHOWN).map(subscriptionLine)}
      {further !== undefined && (
        <details>
          <summary>{further}</summary>
          {all.slice(SUBSCRIPTIONS_SHOWN).map(subscriptionLine)}
        </details>
      )}
    </div>
  );
}

const subscriptionLine = (subscription: ConnectionSubscription) => (
  <div key={`${subscription.kind} ${subscriptionName(subscription)}`}>
    <span class="muted">{kindText(subscription)}</span> <SubscriptionLink {...subscription} />
  </div>
);

function SubscriptionLink(subscription: ConnectionSubscription) {
  const { kind, group } = subscription;
  const pageOf = usePageOf();
  const isGroup = kind === "group" || kind === "kafkaGroup";
  return (
    <a href={isGroup ? links.group({ group, kafka: kind === "kafkaGroup" }) : pageOf(subscription)}>
      <bdi class="client-text">{subscriptionName(subscription)}</bdi>
    </a>
  );
}

const close = ({ id, protocol, address, user, clientId }: Closable, onChange: () => void): void =>
  confirmChange({
    title: `Close connection ${id}?`,
    children: (
      <>
        <p>
          This closes the {protocol} connection from {address}
          {clientId !== "" && <Named label="client id" name={clientId} />}
          {user && <Named label="user" name={user} />}.
        </p>
        <p>{CLOSE_EFFECT}</p>
      </>
    ),
    action: "Close the connection",
    isDangerous: true,
    run: async () => {
      await post(pathOf("connections", id, "close"));
      toast(`Connection ${id} was closed`);
      onChange();
    },
  });

const closeClient = ({ ids, protocol, client, user, clientId }: ClientRow, onChange: () => void): void =>
  confirmChange({
    title: `Close ${plural(ids.length, "connection")}?`,
    children: (
      <>
        <p>
          This closes the {protocol} connections from {client.host}
          {clientId !== "" && <Named label="client id" name={clientId} />}
          {user && <Named label="user" name={user} />}. Programs that agree in these are listed as one client.
        </p>
        <p>{CLOSE_EFFECT}</p>
      </>
    ),
    action: "Close the connections",
    isDangerous: true,
    run: async () => {
      for (const id of ids) await post(pathOf("connections", id, "close")).catch(ignoreIfClosed);
      toast(`${plural(ids.length, "connection")} were closed`);
      onChange();
    },
  });

/** A client that loses one connection may close the others itself. */
function ignoreIfClosed(thrown: unknown): void {
  if (!(thrown instanceof RequestError && thrown.reason === "CONNECTION_NOT_FOUND")) throw thrown;
}

const Named = ({ label, name }: { readonly label: string; readonly name: string }) => (
  <>
    , {label}{" "}
    <strong>
      <bdi class="client-text">{name}</bdi>
    </strong>
  </>
);
