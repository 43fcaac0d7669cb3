import { useSignal } from "@preact/signals";
import type { HalfMessageCounts } from "../../../client/index.js";
import { formatBytes, formatCount, formatDuration } from "../../../console/web/model/format.js";
import { unreportedText } from "../../../console/web/model/transactions.js";
import { Choice } from "../../../console/web/parts/choice.js";
import { confirmChange } from "../../../console/web/parts/confirm.js";
import { FromNow } from "../../../console/web/parts/from-now.js";
import { Page } from "../../../console/web/parts/page.js";
import { Loaded } from "../../../console/web/parts/state.js";
import { type Column, Table } from "../../../console/web/parts/table.js";
import { toast } from "../../../console/web/parts/toast.js";
import { TokenPages } from "../../../console/web/parts/token-pages.js";
import { usePolled } from "../../../console/web/shell/polled.js";
import { pathOf, post, withQuery } from "../../../console/web/shell/requests.js";
import { mayChange, onTopic } from "../../../console/web/shell/rights.js";
import { changeQuery, links, route } from "../../../console/web/shell/route.js";
import type { HalfMessagesAnswer } from "./rocketmq-answers.js";
import { HALF_DECISIONS, type ShownHalfMessage } from "./rocketmq-answers.js";

export const halfMessagesLink = (topic: string): string => pathOf("topics", topic, "half-messages");

const POLL_MS = 2_000;
/** The dialog of a decision shows the whole preview. */
const VALUE_LENGTH = 80;

const COUNT_COLUMNS: readonly Column<HalfMessageCounts["topics"][number]>[] = [
  { title: "Topic", cell: ({ topic }) => topic },
  { title: "Undecided", numeric: true, cell: ({ undecided }) => formatCount(undecided) },
  {
    title: "Oldest",
    numeric: true,
    cell: ({ undecided, oldestAgeMs }) => formatDuration(undecided === 0 ? undefined : oldestAgeMs),
  },
  { title: "Dead", numeric: true, cell: ({ dead }) => formatCount(dead) },
  { title: "Size", numeric: true, cell: ({ bytes }) => formatBytes(bytes) },
];

/** Shows nothing in a cluster without half messages. */
export function HalfMessageTopics() {
  const { answer } = usePolled<HalfMessageCounts>("/half-messages", POLL_MS);
  if (answer === undefined || answer.topics.length === 0) return null;
  const unreported = unreportedText(answer, "Half messages");
  return (
    <section>
      <h2>Half messages of RocketMQ producers</h2>
      <Table
        label="Topics with half messages"
        columns={COUNT_COLUMNS}
        rows={answer.topics}
        keyOf={({ topic }) => topic}
        href={({ topic }) => halfMessagesLink(topic)}
      />
      {unreported !== undefined && <p class="muted more">{unreported}</p>}
    </section>
  );
}

const STATES = [
  { value: "", text: "All" },
  { value: "undecided", text: "Undecided" },
  { value: "dead", text: "Dead" },
];

export function HalfMessages({ topic }: { readonly topic: string }) {
  const state = route.value.query.get("state") ?? "";
  const choice = (
    <Choice label="State" options={STATES} value={state} onChange={(value) => changeQuery({ state: value })} />
  );
  return (
    <Page title="Half messages" above={{ href: links.topic(topic), text: topic }} actions={choice}>
      <p class="muted">
        These messages wait for a RocketMQ producer to commit them or roll them back. Producers are no longer asked
        about dead ones.
      </p>
      <Pages key={state} topic={topic} state={state} />
    </Page>
  );
}

const anyText = (text: string) => <bdi class="any-length">{text}</bdi>;

const COLUMNS: readonly Column<ShownHalfMessage>[] = [
  { title: "Message id", cell: ({ messageId }) => anyText(messageId) },
  { title: "State", cell: ({ state }) => state },
  {
    title: "Value",
    cell: ({ preview }) => anyText(preview.length > VALUE_LENGTH ? `${preview.slice(0, VALUE_LENGTH)}…` : preview),
  },
  { title: "Sender", cell: ({ user, clientId }) => anyText(user || clientId) },
  { title: "Sent", numeric: true, cell: ({ storedMs }) => <FromNow timeMs={storedMs} isPast /> },
  { title: "Checks", numeric: true, cell: ({ checks, checksMax }) => `${checks} of ${checksMax}` },
];

function Pages({ topic, state }: { readonly topic: string; readonly state: string }) {
  const tokens = useSignal<readonly string[]>([]);
  const polled = usePolled<HalfMessagesAnswer>(
    withQuery(halfMessagesLink(topic), { state, after: tokens.value.at(-1) }),
    POLL_MS,
  );
  const actions: Column<ShownHalfMessage> = {
    title: "Actions",
    cell: (message) => (
      <span class="row-actions">
        {(["commit", "discard"] as const).map((verb) => (
          <button
            key={verb}
            type="button"
            aria-label={`${HALF_DECISIONS[verb].title} ${message.messageId}`}
            onClick={() => decide(topic, message, verb, polled.retry)}
          >
            {HALF_DECISIONS[verb].title}
          </button>
        ))}
      </span>
    ),
  };
  const columns = mayChange(onTopic("alter", topic)) ? [...COLUMNS, actions] : COLUMNS;
  return (
    <Loaded polled={polled}>
      {({ items, next }) => (
        <section class="jobs">
          {items.length === 0 ? (
            <p class="empty">No half messages found.</p>
          ) : (
            <Table label="Half messages" columns={columns} rows={items} keyOf={({ transactionId }) => transactionId} />
          )}
          <TokenPages tokens={tokens} next={next} />
        </section>
      )}
    </Loaded>
  );
}

function decide(
  topic: string,
  message: ShownHalfMessage,
  verb: keyof typeof HALF_DECISIONS,
  onChange: () => void,
): void {
  const { title, effect, outcome } = HALF_DECISIONS[verb];
  confirmChange({
    title: `${title} this half message?`,
    children: (
      <>
        <p>Message id: {anyText(message.messageId)}</p>
        <p>Transaction: {anyText(message.transactionId)}</p>
        <p>
          Value ({formatBytes(message.valueBytes)}): {anyText(message.preview)}
        </p>
        <p>{effect}</p>
      </>
    ),
    action: `${title} the message`,
    isDangerous: true,
    run: async () => {
      await post(pathOf("topics", topic, "half-messages", message.transactionId, verb));
      toast(`The half message was ${outcome}`);
      onChange();
    },
  });
}
