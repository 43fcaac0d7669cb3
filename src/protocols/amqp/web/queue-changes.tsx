/** The dialogs that declare, purge and delete a queue. */
import { onQueue } from "../../../base/access/scoped-rule-names.ts";
import type { AmqpObjects } from "../../../client/index.ts";
import type { CountAnswer } from "../../../console/api/messages.ts";
import { plural } from "../../../console/web/model/format.ts";
import { change } from "../../../console/web/parts/change.ts";
import { ActionRow, confirmChange } from "../../../console/web/parts/confirm.tsx";
import { Dialog, openDialog } from "../../../console/web/parts/dialog.tsx";
import { Check, Field, optionsOf, useForm } from "../../../console/web/parts/field.tsx";
import { toast } from "../../../console/web/parts/toast.tsx";
import { post } from "../../../console/web/shell/requests.ts";
import { lacks, reasonOf } from "../../../console/web/shell/rights.ts";
import { QUEUE_TYPES } from "../model/topology.ts";
import { amqpLinks } from "./amqp-links.ts";
import { queueHints } from "./hints.ts";
import { arePairsValid, objectOfPairs, type Pair } from "./pairs.ts";
import { PairsField } from "./pairs-field.tsx";

type Queue = AmqpObjects["queue"];

const TYPE_NOTES = {
  classic: "Replicated, and may have priorities.",
  quorum: "Replicated, with a delivery limit of 20.",
  stream: "Keeps messages after they are read.",
};

export const declareQueue = (vhost: AmqpObjects["vhost"]): void => openDialog(<DeclareQueue vhost={vhost} />);

function DeclareQueue({ vhost: { name: vhost, defaultQueueType } }: { readonly vhost: AmqpObjects["vhost"] }) {
  const [{ name, type, durable, autoDelete, pairs }, bind] = useForm(() => ({
    name: "",
    type: defaultQueueType ?? "classic",
    durable: true,
    autoDelete: false,
    pairs: [] as readonly Pair[],
  }));
  const needs = onQueue("create", { vhost, name });
  const problem = name !== "" && lacks(needs) ? reasonOf(needs) : undefined;
  // Other types are always durable. A transient auto-delete queue belongs to an AMQP client.
  const flags = type === "classic" ? { durable: durable || autoDelete, autoDelete } : {};
  const body = { vhost, name, ...flags, arguments: { "x-queue-type": type, ...objectOfPairs(pairs) } };
  return (
    <Dialog title={`Declare a queue in ${vhost}`} wide>
      <Field label="Name" {...bind("name")} problem={problem} />
      <Field label="Type" options={optionsOf(QUEUE_TYPES)} {...bind("type")} note={TYPE_NOTES[type]} />
      {type === "classic" && (
        <div>
          <Check {...bind("autoDelete")}>Auto-delete: delete it when its last consumer leaves</Check>
          {!autoDelete && <Check {...bind("durable")}>Durable: clients must declare it with the same flag</Check>}
        </div>
      )}
      <PairsField title="Arguments" thing="Argument" hints={queueHints(type)} {...bind("pairs")} />
      <p class="muted">Arguments cannot be changed later. Use a policy for settings that may change.</p>
      <ActionRow
        action="Declare the queue"
        isReady={name !== "" && problem === undefined && arePairsValid(pairs)}
        run={change("/amqp/queue/declare", body, `Declared the queue ${name}`)}
        destination={() => amqpLinks.object("queue", { vhost, name })}
      />
    </Dialog>
  );
}

export const purgeQueue = ({ vhost, name, ready }: Queue, onChange: () => void): void =>
  confirmChange({
    title: `Purge ${name}?`,
    children: (
      <p>
        All ready messages are deleted, at present <strong>{plural(ready, "message")}</strong>. Messages that consumers
        hold stay. This cannot be undone.
      </p>
    ),
    action: "Purge the queue",
    isDangerous: true,
    run: async () => {
      const { count } = await post<CountAnswer>("/amqp/queue/purge", { vhost, name });
      toast(`Deleted ${plural(count, "message")} from ${name}`);
      onChange();
    },
  });

export const deleteQueue = (queue: Queue): void => openDialog(<DeleteQueue queue={queue} />);

function DeleteQueue({ queue }: { readonly queue: Queue }) {
  const { vhost, name, kind, ready, unacknowledged = 0, delayed = 0, consumers, topic, ownsTopic } = queue;
  const [conditions, bind] = useForm(() => ({ ifEmpty: false, ifUnused: false }));
  const messages = ready === undefined ? undefined : ready + unacknowledged + delayed;
  return (
    <Dialog title={`Delete the queue ${name}?`}>
      <p>
        The queue is deleted with its bindings and <strong>{plural(messages, "message")}</strong>
        {consumers ? `, and ${plural(consumers, "consumer")} will be cancelled` : ""}. This cannot be undone.
      </p>
      {topic !== undefined && !ownsTopic && (
        <p>
          The records stay in the topic <code>{topic}</code>.
        </p>
      )}
      {kind !== "stream" && (
        <div>
          <Check {...bind("ifEmpty")}>Only if it has no ready message</Check>
          <Check {...bind("ifUnused")}>Only if it has no consumer</Check>
        </div>
      )}
      <ActionRow
        action="Delete the queue"
        isDangerous
        run={change("/amqp/queue/delete", { vhost, name, ...conditions }, `Deleted the queue ${name}`)}
        destination={() => amqpLinks.list(vhost, "queue")}
      />
    </Dialog>
  );
}
