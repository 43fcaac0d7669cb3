/** The dialogs that set and delete a policy. */
import type { AmqpObjects } from "../../../client/index.ts";
import { change } from "../../../console/web/parts/change.ts";
import { ActionRow, confirmChange } from "../../../console/web/parts/confirm.tsx";
import { Dialog, openDialog } from "../../../console/web/parts/dialog.tsx";
import { Field, FieldGroup, useForm } from "../../../console/web/parts/field.tsx";
import { POLICY_HINTS } from "./hints.ts";
import { arePairsValid, objectOfPairs, type Pair, pairsOfObject } from "./pairs.ts";
import { PairsField } from "./pairs-field.tsx";

type Policy = AmqpObjects["policy"];

const TARGETS: Readonly<Record<Policy["applyTo"], string>> = {
  queues: "All queues",
  classic_queues: "Classic queues",
  quorum_queues: "Quorum queues",
  streams: "Streams",
  exchanges: "Exchanges",
  all: "Exchanges and queues",
};

interface EditProps {
  readonly vhost: string;
  /** Undefined for a new policy. */
  readonly policy?: Policy | undefined;
  readonly onChange: () => void;
}

export const editPolicy = (props: EditProps): void => openDialog(<EditPolicy {...props} />);

function EditPolicy({ vhost, policy, onChange }: EditProps) {
  const [{ name, pattern, applyTo, priority, pairs }, bind] = useForm(() => ({
    name: policy?.name ?? "",
    pattern: policy?.pattern ?? "",
    applyTo: policy?.applyTo ?? "queues",
    priority: String(policy?.priority ?? 0),
    pairs: pairsOfObject(policy?.definition ?? {}) as readonly Pair[],
  }));
  const isPriority = /^-?\d{1,15}$/.test(priority);
  const definition = objectOfPairs(pairs);
  const ignored = Object.keys(definition).filter((key) => key !== "" && !POLICY_HINTS.has(key));
  const body = { vhost, name, pattern, applyTo, priority: Number(priority), definition };
  return (
    <Dialog title={policy === undefined ? `Add a policy to ${vhost}` : `Edit the policy ${name}`} wide>
      {policy === undefined && <Field label="Name" {...bind("name")} note="It replaces a policy with the same name." />}
      <Field
        label="Pattern"
        {...bind("pattern")}
        placeholder="^orders\."
        note="A regular expression that must match a part of the name. Use .* for all names."
      />
      <FieldGroup title="Scope" note="Of the matching policies, only the one with the highest priority applies.">
        <Field label="Applies to" options={TARGETS} {...bind("applyTo")} />
        <Field label="Priority" {...bind("priority")} problem={isPriority ? undefined : "Use a whole number."} />
      </FieldGroup>
      <PairsField title="Definition" thing="Key" hints={POLICY_HINTS} {...bind("pairs")} />
      {ignored.length > 0 && (
        <p class="note warning">These keys are stored, but have no effect: {ignored.join(", ")}</p>
      )}
      <p>The policy applies at once. A limit or a TTL can delete messages from all matching queues.</p>
      <ActionRow
        action="Set the policy"
        isReady={name !== "" && (pattern !== "" || policy?.pattern === "") && isPriority && arePairsValid(pairs)}
        run={change("/amqp/policy/declare", body, `Set the policy ${name}`, onChange)}
      />
    </Dialog>
  );
}

export const deletePolicy = ({ vhost, name }: Policy, onChange: () => void): void =>
  confirmChange({
    title: `Delete the policy ${name}?`,
    children: (
      <p>Its queues and exchanges lose its settings at once, and get the next matching policy if there is one.</p>
    ),
    action: "Delete the policy",
    isDangerous: true,
    run: change("/amqp/policy/delete", { vhost, name }, `Deleted the policy ${name}`, onChange),
  });
