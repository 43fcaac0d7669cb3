/** The lists of the AMQP objects in a virtual host. */
import type { AmqpObjects } from "../../../client/index.ts";
import { formatCount, formatRate, plural } from "../../../console/web/model/format.ts";
import { Choice } from "../../../console/web/parts/choice.tsx";
import { Page } from "../../../console/web/parts/page.tsx";
import { PagedTable } from "../../../console/web/parts/paged-table.tsx";
import { ActionButton } from "../../../console/web/parts/permitted.tsx";
import { rowActions } from "../../../console/web/parts/row-actions.tsx";
import { Loaded } from "../../../console/web/parts/state.tsx";
import type { Column } from "../../../console/web/parts/table.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { usePolled } from "../../../console/web/shell/polled.ts";
import { withQuery } from "../../../console/web/shell/requests.ts";
import { mayChange, mayCreate, offersChanges } from "../../../console/web/shell/rights.ts";
import { navigate, route } from "../../../console/web/shell/route.ts";
import { onVhost } from "../model/amqp-permissions.ts";
import { limitsOfDetails } from "../model/vhost-details.ts";
import type { AmqpAnswer } from "./amqp-answers.ts";
import { amqpLinks } from "./amqp-links.ts";
import { exchangeFeatures, exchangeName, isInUse, queueKind } from "./amqp-model.ts";
import { addBinding, BINDING_COLUMNS, bindingActions, keyOfBinding } from "./bindings.tsx";
import { declareExchange } from "./exchange-changes.tsx";
import { pairsColumn } from "./pairs-field.tsx";
import { deletePolicy, editPolicy } from "./policy-changes.tsx";
import { declareQueue } from "./queue-changes.tsx";
import { deleteVhost, editVhost } from "./vhost-changes.tsx";

type Vhost = AmqpObjects["vhost"];

const POLL_MS = 5_000;

const count = <Item,>(title: string, of: (item: Item) => number | undefined): Column<Item> => ({
  title,
  numeric: true,
  cell: (item) => <span class={of(item) ? "" : "muted"}>{formatCount(of(item))}</span>,
});

const QUEUE_COLUMNS: readonly Column<AmqpObjects["queue"]>[] = [
  { title: "Queue", order: "name", cell: ({ name }) => <Text>{name}</Text> },
  { title: "Kind", cell: queueKind },
  { ...count<AmqpObjects["queue"]>("Ready", ({ ready }) => ready), order: "ready", main: true },
  count("Unacked", ({ unacknowledged }) => unacknowledged),
  count("Delayed", ({ delayed }) => delayed),
  count("Consumers", ({ consumers }) => consumers),
  { title: "In", numeric: true, cell: ({ publishedPerSecond }) => formatRate(publishedPerSecond) },
  { title: "Out", numeric: true, cell: ({ deliveredPerSecond }) => formatRate(deliveredPerSecond) },
  { title: "Policy", cell: ({ policy }) => <Text>{policy}</Text> },
  pairsColumn("Arguments", ({ arguments: { "x-queue-type": _shownAsKind, ...others } }) => others),
];

const EXCHANGE_COLUMNS: readonly Column<AmqpObjects["exchange"]>[] = [
  { title: "Exchange", cell: (exchange) => <Text>{exchangeName(exchange)}</Text> },
  { title: "Type", main: true, cell: ({ type }) => type },
  {
    title: "Bindings",
    cell: ({ name, bindings }) =>
      bindings === 0 ? <span class="muted">{name === "" ? "every queue" : "none"}</span> : plural(bindings, "binding"),
  },
  { title: "Features", cell: exchangeFeatures },
  pairsColumn("Arguments", (exchange) => exchange.arguments),
];

const POLICY_COLUMNS: readonly Column<AmqpObjects["policy"]>[] = [
  { title: "Policy", cell: ({ name }) => <Text>{name}</Text> },
  { title: "Pattern", cell: ({ pattern }) => <Text>{pattern}</Text> },
  { title: "Applies to", cell: ({ applyTo }) => applyTo },
  { title: "Priority", numeric: true, cell: ({ priority }) => priority },
  pairsColumn("Definition", ({ definition }) => definition),
];

const VHOST_COLUMNS: readonly Column<Vhost>[] = [
  { title: "Virtual host", cell: ({ name }) => <Text>{name}</Text> },
  { ...count<Vhost>("Queues", ({ queues }) => queues), main: true },
  count("Exchanges", ({ exchanges }) => exchanges),
  { title: "Default type", cell: ({ defaultQueueType = "classic" }) => defaultQueueType },
  pairsColumn("Limits", limitsOfDetails),
  { title: "Description", cell: ({ description }) => <Text>{description}</Text> },
];

/** Returns the properties that all lists share. @param vhost undefined for the list of virtual hosts */
const listOf = (kind: keyof AmqpObjects, vhost: string | undefined, thing: string = kind, things = `${thing}s`) => ({
  thing,
  things,
  path: withQuery("/amqp/objects", { kind, vhost }),
  orderDefault: "name",
  empty: <p class="empty">No {things}.</p>,
});

const nameOf = ({ name }: { readonly name: string }): string => name;

/** The permission for a new object depends on its name, which the dialog checks. */
const Add = ({
  isOffered,
  onClick,
  children,
}: {
  readonly isOffered: boolean;
  readonly onClick: () => void;
  readonly children: string;
}) =>
  isOffered ? (
    <button type="button" class="primary" onClick={onClick}>
      {children}
    </button>
  ) : null;

const Queues = ({ vhost }: { readonly vhost: Vhost }) => (
  <PagedTable<AmqpObjects["queue"]>
    {...listOf("queue", vhost.name)}
    columns={QUEUE_COLUMNS}
    keyOf={nameOf}
    href={(queue) => amqpLinks.object("queue", queue)}
    tools={() => (
      <Add isOffered={mayCreate("queue")} onClick={() => declareQueue(vhost)}>
        Declare a queue
      </Add>
    )}
  />
);

const Exchanges = ({ vhost: { name: vhost } }: { readonly vhost: Vhost }) => (
  <PagedTable<AmqpObjects["exchange"]>
    {...listOf("exchange", vhost)}
    columns={EXCHANGE_COLUMNS}
    keyOf={nameOf}
    href={(exchange) => amqpLinks.object("exchange", exchange)}
    tools={() => (
      <Add isOffered={mayCreate("exchange")} onClick={() => declareExchange(vhost)}>
        Declare an exchange
      </Add>
    )}
  />
);

const Bindings = ({ vhost: { name: vhost } }: { readonly vhost: Vhost }) => (
  <PagedTable
    {...listOf("binding", vhost)}
    searched="names or key"
    columns={BINDING_COLUMNS.all}
    keyOf={keyOfBinding}
    actions={offersChanges() ? bindingActions : undefined}
    tools={(reload) => (
      <Add isOffered={offersChanges()} onClick={() => addBinding({ vhost }, reload)}>
        Add a binding
      </Add>
    )}
  />
);

function Policies({ vhost: { name: vhost } }: { readonly vhost: Vhost }) {
  const needs = onVhost("alter", vhost);
  const actions = (onChange: () => void) =>
    rowActions<AmqpObjects["policy"]>(nameOf, (policy) => ({
      Edit: () => editPolicy({ vhost, policy, onChange }),
      Delete: () => deletePolicy(policy, onChange),
    }));
  return (
    <PagedTable
      {...listOf("policy", vhost, "policy", "policies")}
      columns={POLICY_COLUMNS}
      keyOf={nameOf}
      actions={mayChange(needs) ? actions : undefined}
      tools={(onChange) => (
        <ActionButton needs={needs} isPrimary onClick={() => editPolicy({ vhost, onChange })}>
          Add a policy
        </ActionButton>
      )}
    />
  );
}

function Vhosts({ onChange }: { readonly onChange: () => void }) {
  const after = (reload: () => void) => (): void => {
    reload();
    onChange();
  };
  const actions = (reload: () => void) =>
    rowActions<Vhost>(nameOf, (vhost) => ({
      // A change is a declaration, which needs both.
      Edit:
        [onVhost("create", vhost.name), onVhost("alter", vhost.name)].every(mayChange) &&
        (() => editVhost(vhost, after(reload))),
      Delete: mayChange(onVhost("delete", vhost.name)) && (() => deleteVhost(vhost, after(reload))),
    }));
  return (
    <PagedTable
      {...listOf("vhost", undefined, "virtual host")}
      columns={VHOST_COLUMNS}
      keyOf={nameOf}
      href={({ name }) => amqpLinks.list(name, "queue")}
      pollMs={POLL_MS}
      actions={offersChanges() ? actions : undefined}
      tools={(reload) => (
        <Add isOffered={mayCreate("vhost")} onClick={() => editVhost(undefined, after(reload))}>
          Add a virtual host
        </Add>
      )}
    />
  );
}

const TABS = [
  { value: "queue", text: "Queues", List: Queues },
  { value: "exchange", text: "Exchanges", List: Exchanges },
  { value: "binding", text: "Bindings", List: Bindings },
  { value: "policy", text: "Policies", List: Policies },
  { value: "vhost", text: "Virtual hosts", List: undefined },
] as const;

export function Amqp() {
  const polled = usePolled<AmqpAnswer>("/amqp", POLL_MS);
  return (
    <Page title="AMQP">
      <Loaded polled={polled} rows={12}>
        {({ vhosts }) => <Objects vhosts={vhosts} onChange={polled.retry} />}
      </Loaded>
    </Page>
  );
}

function Objects({ vhosts, onChange }: AmqpAnswer & { readonly onChange: () => void }) {
  const { query } = route.value;
  const asked = query.get("vhost");
  const vhost = asked === null ? (vhosts.find(isInUse) ?? vhosts[0]) : vhosts.find(({ name }) => name === asked);
  const { value: kind, List } = TABS.find(({ value }) => value === query.get("kind")) ?? TABS[0];
  const open = (changes: Readonly<Record<string, string>>): void =>
    navigate(withQuery("/amqp", { vhost: vhost?.name, kind, ...changes }));
  return (
    <>
      <div class="toolbar">
        <Choice label="Kind of objects" options={TABS} value={kind} onChange={(chosen) => open({ kind: chosen })} />
        {List !== undefined && vhosts.length > 0 && (
          <select
            aria-label="Virtual host"
            value={vhost?.name ?? ""}
            onChange={({ currentTarget }) => open({ vhost: currentTarget.value })}
          >
            {vhosts.map(({ name, queues }) => (
              <option key={name} value={name}>
                {name} ({plural(queues, "queue")})
              </option>
            ))}
          </select>
        )}
      </div>
      {List === undefined && <Vhosts onChange={onChange} />}
      {List !== undefined && vhost !== undefined && <List key={vhost.name} vhost={vhost} />}
      {List !== undefined && vhost === undefined && (
        <p class="empty">There is no {asked === null ? "" : "such "}virtual host that you may see.</p>
      )}
    </>
  );
}
