import { type AccessRule, OPERATIONS, RESOURCES } from "../../../base/access/access.ts";
import { change } from "../parts/change.ts";
import { ActionRow, confirmChange } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { Field, FieldGroup, optionsOf, useForm } from "../parts/field.tsx";
import { Condition } from "../parts/mark.tsx";
import { PagedTable, WHOLE_LIST } from "../parts/paged-table.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { rowActions } from "../parts/row-actions.tsx";
import type { Column } from "../parts/table.tsx";
import { Text } from "../parts/text.tsx";
import { ALTER_CLUSTER, isRestricted, mayChange } from "../shell/rights.ts";

const effectOf = ({ deny }: AccessRule): string => (deny ? "deny" : "allow");
const wordsOf = (rule: AccessRule): string =>
  `${effectOf(rule)} ${rule.principal} ${rule.operation} on ${rule.resource}${rule.name && ` ${rule.name}`}`;

const COLUMNS: readonly Column<AccessRule>[] = [
  { title: "Principal", cell: ({ principal }) => <Text>{principal}</Text> },
  {
    title: "Effect",
    main: true,
    cell: (rule) => <Condition severity={rule.deny ? "bad" : "good"}>{effectOf(rule)}</Condition>,
  },
  { title: "Operation", cell: ({ operation }) => operation },
  {
    title: "Resource",
    cell: ({ resource, name }) => (
      <>
        {resource}{" "}
        <span class="mono">
          <Text>{name}</Text>
        </span>
      </>
    ),
  },
];

const actions = (reload: () => void) =>
  rowActions(wordsOf, (rule) => ({
    Change: () => openDialog(<EditRule present={rule} onChange={reload} />),
    Delete: () => deleteRule(rule, reload),
  }));

export const Rules = () => (
  <PagedTable
    {...WHOLE_LIST}
    path="/rules"
    thing="rule"
    searched="principal or resource"
    columns={COLUMNS}
    keyOf={(rule) => JSON.stringify(rule)}
    actions={mayChange(ALTER_CLUSTER) ? actions : undefined}
    tools={(reload) => (
      <ActionButton needs={ALTER_CLUSTER} onClick={() => openDialog(<EditRule onChange={reload} />)}>
        Add a rule
      </ActionButton>
    )}
    empty={<p class="empty">No rules. Users other than administrators may do nothing until a rule allows it.</p>}
  />
);

const NEW_RULE: AccessRule = { principal: "", deny: false, operation: "read", resource: "topic", name: "" };

/** Warns a user whose own right to change rules comes from a rule. */
const LockOut = ({ added, removed }: { readonly added?: AccessRule; readonly removed: AccessRule | undefined }) =>
  isRestricted() &&
  ((added?.resource === "cluster" && added.deny) || (removed?.resource === "cluster" && !removed.deny)) ? (
    <p class="note warning">If this rule applies to you, you may lose the right to undo the change.</p>
  ) : null;

function EditRule({ present, onChange }: { readonly present?: AccessRule; readonly onChange: () => void }) {
  const [{ effect, ...form }, bind] = useForm(() => ({
    ...(present ?? NEW_RULE),
    effect: effectOf(present ?? NEW_RULE),
  }));
  const isNamed = form.resource !== "cluster";
  const rule: AccessRule = { ...form, deny: effect === "deny", name: isNamed ? form.name : "" };
  const note =
    form.resource === "mqtt"
      ? "An MQTT filter. A level may contain %u for the user, or %c for the client id."
      : "A final * matches any rest.";
  return (
    <Dialog title={present ? "Change a rule" : "Add a rule"}>
      <Field
        label="Principal"
        note="Such as user:ada, role:ops, role:oidc:payments, or user:* for all"
        {...bind("principal")}
      />
      <FieldGroup title="Permission">
        <Field label="Effect" options={optionsOf(["allow", "deny"])} {...bind("effect")} />
        <Field label="Operation" options={optionsOf([...OPERATIONS, "all"])} {...bind("operation")} />
        <Field label="Resource" options={optionsOf(RESOURCES)} {...bind("resource")} />
      </FieldGroup>
      {isNamed && <Field label="Name" note={note} {...bind("name")} />}
      <p>
        A request needs a rule that allows it, and none that denies it. The change also applies to connected clients.
      </p>
      <LockOut added={rule} removed={present} />
      <ActionRow
        action={present ? "Replace the rule" : "Add the rule"}
        isDangerous={rule.deny || present !== undefined}
        isReady={
          rule.principal !== "" && (!isNamed || rule.name !== "") && wordsOf(rule) !== wordsOf(present ?? NEW_RULE)
        }
        run={change(
          "/rules",
          { add: [rule], remove: present && [present] },
          `The rule was ${present ? "replaced" : "added"}`,
          onChange,
        )}
      />
    </Dialog>
  );
}

const deleteRule = (rule: AccessRule, onChange: () => void): void =>
  confirmChange({
    title: "Delete this rule?",
    children: (
      <>
        <p class="mono">
          <Text>{wordsOf(rule)}</Text>
        </p>
        <p>
          {rule.deny
            ? "Its users gain this permission at once if another rule allows it."
            : "Its users lose this permission at once, unless another rule allows it."}
        </p>
        <LockOut removed={rule} />
      </>
    ),
    action: "Delete the rule",
    isDangerous: true,
    run: change("/rules", { remove: [rule] }, "The rule was deleted", onChange),
  });
