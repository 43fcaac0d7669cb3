import type { ConnectionDescription, ConnectionPage, ConnectionSubscription } from "../../../client/index.js";
import {
  CLOSE_EFFECT,
  furtherText,
  kindText,
  missingBrokerTexts,
  sortedSubscriptions,
  subscriptionName,
} from "../model/connections.js";
import { formatByteRate, formatDuration, formatRate, plural, UNKNOWN } from "../model/format.js";
import { confirmChange } from "../parts/confirm.js";
import { Page } from "../parts/page.js";
import { PagedTable } from "../parts/paged-table.js";
import type { Column } from "../parts/table.js";
import { toast } from "../parts/toast.js";
import { pathOf, post } from "../shell/requests.js";
import { mayChange, onCluster } from "../shell/rights.js";
import { links } from "../shell/route.js";

const SUBSCRIPTIONS_SHOWN = 3;

interface ConnectionProps {
  readonly connection: ConnectionDescription;
}

type Closable = Pick<ConnectionDescription, "id" | "protocol" | "address" | "user" | "clientId">;

const COLUMNS: readonly Column<ConnectionDescription>[] = [
  { title: "Client", cell: (connection) => <ClientName {...connection} /> },
  { title: "User", cell: (connection) => <User connection={connection} /> },
  { title: "Connection", cell: (connection) => <ConnectionName {...connection} /> },
  { title: "Subscriptions", cell: (connection) => <Subscriptions connection={connection} /> },
  { title: "In", numeric: true, order: "bytesIn", cell: ({ bytesIn }) => formatByteRate(bytesIn) },
  { title: "Out", numeric: true, order: "bytesOut", cell: ({ bytesOut }) => formatByteRate(bytesOut) },
  { title: "Requests", numeric: true, order: "requests", cell: ({ requests }) => formatRate(requests) },
  { title: "Open for", numeric: true, order: "age", cell: ({ openMs }) => formatDuration(openMs) },
];

const actionsColumn = (onChange: () => void): Column<ConnectionDescription> => ({
  title: "Actions",
  cell: (connection) => <CloseButton connection={connection} onChange={onChange} />,
});

/** The oldest connection comes first, so that no row moves away from a pointer that is about to close it. */
export const Connections = () => (
  <Page title="Connections">
    <div class="connections">
      <PagedTable<ConnectionDescription, ConnectionPage>
        path="/connections"
        thing="connection"
        searched="user, client, address or topic"
        columns={COLUMNS}
        actions={mayChange(onCluster("alter")) ? actionsColumn : undefined}
        keyOf={({ id }) => id}
        orderDefault="age"
        warningsOf={missingBrokerTexts}
        empty={<p class="empty">No connections.</p>}
      />
    </div>
  </Page>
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
    <span class="muted">{kindText(subscription)}</span>{" "}
    <a href={linkOf(subscription)}>
      <bdi class="client-text">{subscriptionName(subscription)}</bdi>
    </a>
  </div>
);

function linkOf({ kind, topic, group }: ConnectionSubscription): string {
  if (kind === "queue") return links.queue(topic, group);
  return kind === "group" || kind === "kafkaGroup"
    ? links.group({ group, kafka: kind === "kafkaGroup" })
    : links.topic(topic);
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

const Named = ({ label, name }: { readonly label: string; readonly name: string }) => (
  <>
    , {label}{" "}
    <strong>
      <bdi class="client-text">{name}</bdi>
    </strong>
  </>
);
