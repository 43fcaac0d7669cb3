/** The dialog that gets messages from a queue, and the section that shows them. */
import type { AmqpDetails, AmqpGetMode } from "../../../client/index.ts";
import { formatBytes, formatCount, plural } from "../../../console/web/model/format.ts";
import { ValueView } from "../../../console/web/pages/value-view.tsx";
import { ActionRow } from "../../../console/web/parts/confirm.tsx";
import { Dialog, openDialog } from "../../../console/web/parts/dialog.tsx";
import { Field, useForm } from "../../../console/web/parts/field.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { post } from "../../../console/web/shell/requests.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import type { GotAnswer, ShownMessage } from "./amqp-answers.ts";
import { exchangeName } from "./amqp-model.ts";

export interface Got extends GotAnswer {
  readonly mode: AmqpGetMode;
  /** Tells the results of two gets apart. */
  readonly id: number;
}

const COUNT_MAX = 100;

const MODES: Readonly<Record<AmqpGetMode, { readonly text: string; readonly done: string }>> = {
  peek: { text: "Peek: leave them unchanged", done: "left in the queue" },
  requeue: { text: "Requeue: return them as redelivered", done: "requeued" },
  ack: { text: "Acknowledge: remove them", done: "removed from the queue; this page has the only copy" },
  reject: { text: "Reject: dead-letter or remove them", done: "rejected" },
};

let gets = 0;

interface GetProps {
  readonly details: AmqpDetails<"queue">;
  readonly onGot: (got: Got) => void;
}

export const getMessages = (props: GetProps): void => openDialog(<GetMessages {...props} />);

function effectOf(mode: AmqpGetMode, effective: GetProps["details"]["effective"]): string {
  const exchange = effective["dead-letter-exchange"];
  const limit = effective["delivery-limit"];
  const cut = `Only the first ${formatBytes(amqpLimits.shownMessageBytes)} of a body are shown.`;
  if (mode === "peek") return "The messages keep their places, and do not count as delivered.";
  if (mode === "requeue")
    return `Consumers get them as redelivered.${limit === undefined ? "" : ` This counts towards the delivery limit of ${limit}.`}`;
  if (mode === "reject" && exchange !== undefined)
    return `The messages leave the queue, and go to ${exchange === "" ? "the default exchange" : `the exchange ${exchange}`} as dead letters.`;
  const reason = mode === "reject" ? ", because it has no dead-letter exchange" : "";
  return `The messages are deleted from the queue${reason}. This cannot be undone. ${cut}`;
}

function GetMessages({ details: { object, effective }, onGot }: GetProps) {
  const { vhost, name } = object;
  const [{ count, mode }, bind] = useForm(() => ({ count: "1", mode: "peek" as AmqpGetMode }));
  const isCount = /^\d+$/.test(count) && Number(count) >= 1 && Number(count) <= COUNT_MAX;
  const removes = mode === "ack" || mode === "reject";
  return (
    <Dialog title={`Get messages from ${name}`}>
      <Field
        label="Messages"
        {...bind("count")}
        problem={isCount ? undefined : `Use a number from 1 to ${COUNT_MAX}.`}
      />
      <Field
        label="Afterwards"
        options={Object.fromEntries(Object.entries(MODES).map(([value, { text }]) => [value, text]))}
        {...bind("mode")}
      />
      <p class="any-length">{effectOf(mode, effective)}</p>
      <ActionRow
        action={removes ? "Get and remove" : "Get"}
        isDangerous={removes}
        isReady={isCount}
        run={async () => {
          const answer = await post<GotAnswer>("/amqp/queue/get", { vhost, name, count: Number(count), mode });
          onGot({ ...answer, mode, id: ++gets });
        }}
      />
    </Dialog>
  );
}

export function GotMessages({
  got: { messages, mode, id },
  onClose,
}: {
  readonly got: Got;
  readonly onClose: () => void;
}) {
  const remaining = messages.at(-1)?.remaining ?? 0;
  return (
    <section aria-label="Messages">
      <header class="section-head">
        <h2>Messages</h2>
        <button type="button" onClick={onClose}>
          Hide
        </button>
      </header>
      <p class="muted" role="status">
        {messages.length === 0
          ? "The queue has no ready message."
          : `${plural(messages.length, "message")}, ${MODES[mode].done}.`}
        {remaining > 0 && ` The queue has ${formatCount(remaining)} more.`}
      </p>
      <div key={id} class="more">
        {messages.map((message, at) => (
          <Message key={at} message={message} number={at + 1} />
        ))}
      </div>
    </section>
  );
}

const shownValue = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value));

function Message({ message, number }: { readonly message: ShownMessage; readonly number: number }) {
  const { exchange, routingKey, redelivered, body, bodyBytes } = message;
  const { headers = {}, ...properties } = message.properties;
  const rows = [
    ["Exchange", exchangeName({ name: exchange })],
    ["Routing key", routingKey],
    ...Object.entries(properties).map(([name, value]) => [name.replaceAll("_", " "), shownValue(value)]),
    ...Object.entries(headers as object).map(([name, value]) => ["Header", `${name}: ${JSON.stringify(value)}`]),
  ];
  return (
    <article class="taken">
      <h3>
        Message {number}{" "}
        <small>
          {formatBytes(bodyBytes)}
          {redelivered && ", redelivered"}
        </small>
      </h3>
      <dl class="properties">
        {rows.map(([name, value], at) => (
          <div key={at}>
            <dt>{name}</dt>
            <dd class="mono">
              <Text>{value}</Text>
            </dd>
          </div>
        ))}
      </dl>
      {body.bytes < bodyBytes && <p class="note warning">These are the first {formatBytes(body.bytes)} of the body.</p>}
      <ValueView
        data={body}
        actions={
          body.bytes > 0 && (
            <button type="button" onClick={() => download(body, `message-${number}.bin`)}>
              Download
            </button>
          )
        }
      />
    </article>
  );
}

/** The bytes come from the page, because the queue may no longer have the message. */
function download({ kind, preview }: ShownMessage["body"], name: string): void {
  const content = kind === "binary" ? Uint8Array.fromHex(preview) : preview;
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
