import { useSignal } from "@preact/signals";
import type { HalfMessageCounts } from "../../../client/index.ts";
import { formatBytes, formatCount, formatDuration } from "../../../console/web/model/format.ts";
import { unreportedText } from "../../../console/web/model/transactions.ts";
import { Choice } from "../../../console/web/parts/choice.tsx";
import { confirmChange } from "../../../console/web/parts/confirm.tsx";
import { FromNow } from "../../../console/web/parts/from-now.tsx";
import { Page } from "../../../console/web/parts/page.tsx";
import { Loaded } from "../../../console/web/parts/state.tsx";
import { type Column, Table } from "../../../console/web/parts/table.tsx";
import { toast } from "../../../console/web/parts/toast.tsx";
import { TokenPages } from "../../../console/web/parts/token-pages.tsx";
import { usePolled } from "../../../console/web/shell/polled.ts";
import { pathOf, post, withQuery } from "../../../console/web/shell/requests.ts";
import { mayChange, onTopic } from "../../../console/web/shell/rights.ts";
import { changeQuery, links, route } from "../../../console/web/shell/route.ts";
import type { HalfMessagesAnswer } from "./rocketmq-answers.ts";
import { HALF_DECISIONS, type ShownHalfMessage } from "./rocketmq-answers.ts";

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
