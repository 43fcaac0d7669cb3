/** The dialogs that add, edit and delete a virtual host. */
import type { AmqpObjects } from "../../../client/index.ts";
import { plural } from "../../../console/web/model/format.ts";
import { change } from "../../../console/web/parts/change.ts";
import { ActionRow } from "../../../console/web/parts/confirm.tsx";
import { Dialog, openDialog } from "../../../console/web/parts/dialog.tsx";
import { Field, FieldGroup, optionsOf, useForm } from "../../../console/web/parts/field.tsx";
import { QUEUE_TYPES } from "../model/topology.ts";

type Vhost = AmqpObjects["vhost"];

const formOf = (vhost: Vhost | undefined) => ({
  name: vhost?.name ?? "",
  description: vhost?.description ?? "",
  tags: vhost?.tags ?? "",
  defaultQueueType: vhost?.defaultQueueType ?? "classic",
  maxConnections: String(vhost?.maxConnections ?? ""),
  maxQueues: String(vhost?.maxQueues ?? ""),
});

const limitProblem = (text: string): string | undefined =>
  /^\d{0,15}$/.test(text) ? undefined : "Use a whole number.";

/** @param vhost undefined for a new one */
export const editVhost = (vhost: Vhost | undefined, onChange: () => void): void =>
  openDialog(<EditVhost vhost={vhost} onChange={onChange} />);

function EditVhost({ vhost, onChange }: { readonly vhost: Vhost | undefined; readonly onChange: () => void }) {
  const [form, bind] = useForm(() => formOf(vhost));
  const before: Readonly<Record<string, string>> = formOf(vhost);
  // Only changes are sent, because limits need a further permission. -1 removes a limit.
  const changes = Object.entries(form)
    .filter(([field, value]) => value !== before[field])
    .map(([field, value]) => [field, field.startsWith("max") ? Number(value || -1) : value]);
  const { name, maxConnections, maxQueues } = form;
  return (
    <Dialog title={vhost === undefined ? "Add a virtual host" : `Edit the virtual host ${name}`} wide>
      {vhost === undefined && <Field label="Name" {...bind("name")} />}
      <Field label="Description" {...bind("description")} />
      <Field label="Tags" {...bind("tags")} note="Separated by commas." />
      <Field
        label="Default queue type"
        options={optionsOf(QUEUE_TYPES)}
        {...bind("defaultQueueType")}
        note="For new queues whose declarations name no type."
      />
      <FieldGroup title="Limits in the whole cluster">
        <Field
          label="Connections"
          placeholder="no limit"
          {...bind("maxConnections")}
          problem={limitProblem(maxConnections)}
        />
        <Field label="Queues" placeholder="no limit" {...bind("maxQueues")} problem={limitProblem(maxQueues)} />
      </FieldGroup>
      <ActionRow
        action={vhost === undefined ? "Add the virtual host" : "Save"}
        isReady={name !== "" && (limitProblem(maxConnections) ?? limitProblem(maxQueues)) === undefined}
        run={change(
          "/amqp/vhost/declare",
          { ...Object.fromEntries(changes), name },
          `Saved the virtual host ${name}`,
          onChange,
        )}
      />
    </Dialog>
  );
}

export const deleteVhost = (vhost: Vhost, onChange: () => void): void =>
  openDialog(<DeleteVhost vhost={vhost} onChange={onChange} />);

function DeleteVhost({ vhost, onChange }: { readonly vhost: Vhost; readonly onChange: () => void }) {
  const { name, queues, exchanges, policies } = vhost;
  const [{ typed }, bind] = useForm(() => ({ typed: "" }));
  return (
    <Dialog title={`Delete the virtual host ${name}?`}>
      <p>
        It is deleted with <strong>{plural(queues, "queue")} and all their messages</strong>,{" "}
        {plural(exchanges, "exchange")} and {plural(policies, "policy", "policies")}, and with any objects that you may
        not see. Its connections are closed. This cannot be undone.
      </p>
      {queues > 0 && <Field label="Type its name to confirm" {...bind("typed")} />}
      <ActionRow
        action="Delete the virtual host"
        isDangerous
        isReady={queues === 0 || typed === name}
        run={change("/amqp/vhost/delete", { name }, `Deleted the virtual host ${name}`, onChange)}
        destination={() => "/amqp?kind=vhost"}
      />
    </Dialog>
  );
}
