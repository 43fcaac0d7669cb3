import type { Quota } from "../../../client/index.ts";
import { COUNT, problemOf, SIZE } from "../model/quantities.ts";
import { change } from "../parts/change.ts";
import { ActionRow, confirmChange } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { Field, FieldGroup, useForm } from "../parts/field.tsx";
import { PagedTable, WHOLE_LIST } from "../parts/paged-table.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { rowActions } from "../parts/row-actions.tsx";
import type { Column } from "../parts/table.tsx";
import { Text } from "../parts/text.tsx";
import { ALTER_CLUSTER, mayChange } from "../shell/rights.ts";

const LIMITS = [
  { name: "bytesInPerSecond", title: "Bytes in/s", quantity: SIZE },
  { name: "bytesOutPerSecond", title: "Bytes out/s", quantity: SIZE },
  { name: "recordsInPerSecond", title: "Records in/s", quantity: COUNT },
  { name: "recordsOutPerSecond", title: "Records out/s", quantity: COUNT },
  { name: "requestsPerSecond", title: "Requests/s", quantity: COUNT },
  { name: "connections", title: "Connections", quantity: COUNT },
] as const;
type Limit = (typeof LIMITS)[number];

const textOf = (quota: Quota | undefined, { name, quantity }: Limit): string =>
  quota?.[name] ? quantity.format(quota[name]) : "";

const ownerOf = ({ user, clientId }: Quota): string =>
  Object.entries({ user, "client id": clientId })
    .filter(([, name]) => name !== "")
    .map(([kind, name]) => (name === "*" ? `each ${kind}` : `${kind} ${name}`))
    .join(", ");

const COLUMNS: readonly Column<Quota>[] = [
  { title: "Applies to", cell: (quota) => <Text>{ownerOf(quota)}</Text> },
  ...LIMITS.map((limit) => ({
    title: limit.title,
    numeric: true,
    cell: (quota: Quota) => textOf(quota, limit) || <span class="muted">no limit</span>,
  })),
];

const actions = (reload: () => void) =>
  rowActions(ownerOf, (quota) => ({
    Change: () => openDialog(<EditQuota present={quota} onChange={reload} />),
    Delete: () => deleteQuota(quota, reload),
  }));

export const Quotas = () => (
  <PagedTable
    {...WHOLE_LIST}
    path="/quotas"
    thing="quota"
    searched="user or client id"
    columns={COLUMNS}
    keyOf={({ user, clientId }) => JSON.stringify([user, clientId])}
    actions={mayChange(ALTER_CLUSTER) ? actions : undefined}
    tools={(reload) => (
      <ActionButton needs={ALTER_CLUSTER} onClick={() => openDialog(<EditQuota onChange={reload} />)}>
        Add a quota
      </ActionButton>
    )}
    empty={
      <p class="empty">No quotas. A quota limits the rates and connections of a user or a client id on each broker.</p>
    }
  />
);

function EditQuota({ present, onChange }: { readonly present?: Quota; readonly onChange: () => void }) {
  const [owner, bindOwner] = useForm(() => ({ user: present?.user ?? "", clientId: present?.clientId ?? "" }));
  const [texts, bind] = useForm(
    () =>
      Object.fromEntries(LIMITS.map((limit) => [limit.name, textOf(present, limit)])) as Record<Limit["name"], string>,
  );
  const limits = Object.fromEntries(LIMITS.map(({ name, quantity }) => [name, quantity.parse(texts[name] || "0")]));
  const values = Object.values(limits);
  return (
    <Dialog title={present ? `Change the quota of ${ownerOf(present)}` : "Add a quota"}>
      {present === undefined && (
        <FieldGroup title="Applies to" note="Fill in one or both. With *, each user or client id gets these limits.">
          <Field label="User" {...bindOwner("user")} />
          <Field label="Client id" {...bindOwner("clientId")} />
        </FieldGroup>
      )}
      <FieldGroup title="Limits on each broker" note="Set at least one. Sizes need a unit, such as 10 MiB.">
        {LIMITS.map(({ name, title, quantity }) => (
          <Field
            key={name}
            label={title}
            placeholder="no limit"
            problem={problemOf(quantity, texts[name])}
            {...bind(name)}
          />
        ))}
      </FieldGroup>
      <ActionRow
        action="Set the quota"
        isReady={owner.user + owner.clientId !== "" && !values.includes(undefined) && values.some(Boolean)}
        run={change("/quotas", { ...owner, ...limits, isNew: present === undefined }, "The quota was set", onChange)}
      />
    </Dialog>
  );
}

const deleteQuota = (quota: Quota, onChange: () => void): void =>
  confirmChange({
    title: `Delete the quota of ${ownerOf(quota)}?`,
    children: <p>Its clients then have the limits of a more general quota, or none.</p>,
    action: "Delete the quota",
    isDangerous: true,
    run: change("/quotas", { user: quota.user, clientId: quota.clientId }, "The quota was deleted", onChange),
  });
