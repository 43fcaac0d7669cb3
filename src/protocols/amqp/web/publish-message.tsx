/** The dialog that publishes a message. */
import { type Content, isValidContent, newDataOf } from "../../../console/web/model/content.ts";
import { ContentField } from "../../../console/web/pages/job-fields.tsx";
import { ActionRow } from "../../../console/web/parts/confirm.tsx";
import { Dialog, openDialog } from "../../../console/web/parts/dialog.tsx";
import { Check, Field, useForm } from "../../../console/web/parts/field.tsx";
import { toast } from "../../../console/web/parts/toast.tsx";
import { post } from "../../../console/web/shell/requests.ts";
import type { PublishedAnswer } from "./amqp-answers.ts";
import { PROPERTY_HINTS } from "./hints.ts";
import { arePairsValid, objectOfPairs, type Pair } from "./pairs.ts";
import { PairsField } from "./pairs-field.tsx";

interface Target {
  readonly vhost: string;
  readonly exchange: string;
  /** Set for a publish to one queue, through the default exchange. */
  readonly queue?: string;
}

const EMPTY = {
  routingKey: "",
  body: { format: "text", text: "" } as Content,
  isPersistent: true,
  headers: [] as readonly Pair[],
  properties: [] as readonly Pair[],
};

/** People who debug send similar messages in a row, so the dialog begins with the previous one for its target. */
let previous: { readonly target: string; readonly form: typeof EMPTY } | undefined;

export const publishMessage = (target: Target, onChange: () => void): void =>
  openDialog(<Publish target={target} onChange={onChange} />);

function Publish({ target, onChange }: { readonly target: Target; readonly onChange: () => void }) {
  const { vhost, exchange, queue } = target;
  const key = JSON.stringify(target);
  const [form, bind] = useForm(() => (previous?.target === key ? previous.form : EMPTY));
  const { routingKey, body, isPersistent, headers, properties } = form;
  const run = async (): Promise<void> => {
    previous = { target: key, form };
    const { routed } = await post<PublishedAnswer>("/amqp/publish", {
      vhost,
      exchange,
      routingKey: queue ?? routingKey,
      body: newDataOf(body),
      properties: {
        ...objectOfPairs(properties),
        delivery_mode: isPersistent ? 2 : 1,
        ...(headers.length > 0 && { headers: objectOfPairs(headers) }),
      },
    });
    // The dialog stays open, so that the user can correct the key.
    if (!routed) throw new Error("The message was published, but not routed: it matched no queue, and was discarded.");
    toast(queue === undefined ? "The message was published and routed" : `The message was published to ${queue}`);
    onChange();
  };
  return (
    <Dialog title={`Publish a message to ${queue ?? (exchange || "the default exchange")}`} wide>
      {queue === undefined && <Field label="Routing key" {...bind("routingKey")} />}
      <ContentField label="Body" rows={5} {...bind("body")} />
      <Check {...bind("isPersistent")}>Persistent (delivery mode 2)</Check>
      <PairsField title="Headers" thing="Header" {...bind("headers")} />
      <PairsField title="Properties" thing="Property" hints={PROPERTY_HINTS} isClosed {...bind("properties")} />
      <p>Consumers get the message at once, and it cannot be taken back.</p>
      <ActionRow
        action="Publish"
        isReady={isValidContent(body) && arePairsValid(headers) && arePairsValid(properties)}
        run={run}
      />
    </Dialog>
  );
}
