import { QuireError } from "../../../base/errors.ts";
import { fitText } from "../../../base/text/fit-text.ts";
import { formatBytes, formatCount, formatDuration } from "../../../base/text/format.ts";
import { printable } from "../../../base/text/printable.ts";
import { formatTime } from "../../../cli/access/access-output.ts";
import { command } from "../../../cli/command-line/command.ts";
import { showReport, watchOption } from "../../../cli/live/show-report.ts";
import { connectionOptions } from "../../../cli/options/connection.ts";
import { jsonOption } from "../../../cli/options/shared-options.ts";
import { table } from "../../../cli/output/print.ts";
import type { HalfMessage, HalfMessageCounts, Quire } from "../../../client/index.ts";
import { unreportedText } from "../../../console/web/model/transactions.ts";
import { type ShownHalfMessage, shownHalfMessage } from "../web/rocketmq-answers.ts";

const PAGE_SIZE = 500;
const LISTED_MAX = 10_000;
const VALUE_COLUMNS = 40;

interface Listed {
  readonly messages: readonly ShownHalfMessage[];
  readonly hasMore: boolean;
}

export const halfMessageListCommand = command({
  usage: "half-message list [topic]",
  summary: "Count the half messages of all topics, or list those of one topic",
  positionals: { topic: { type: "string", describe: "Name of the topic" } },
  options: {
    state: {
      choices: ["undecided", "dead"] as const,
      requiresArg: true,
      describe: "Only the messages in this state. Producers are no longer asked about dead ones",
    },
    ...watchOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 half-message list", "the topics that have half messages"],
    ["$0 half-message list orders --state dead --json", "with the sender, and the first KiB of each value"],
  ],
  async run(args) {
    const { topic, state } = args;
    const shared = { title: "quire half-message list", json: <Data>(data: Data) => data };
    if (topic !== undefined) {
      const none = `Topic ${topic} has no ${state === undefined ? "" : `${state} `}half messages.`;
      return await showReport(args, {
        ...shared,
        get: (quire) => list(quire, topic, state),
        text: (listed: Listed) => listText(listed) ?? none,
      });
    }
    if (state !== undefined)
      throw new QuireError(
        "INVALID_FIELD",
        "--state needs a topic; name one, or leave the flag out to count both states",
      );
    await showReport(args, { ...shared, get: (quire) => quire.halfMessages().count(), text: countsText });
  },
});

async function list(quire: Quire, topic: string, state: HalfMessage["state"] | undefined): Promise<Listed> {
  const messages: ShownHalfMessage[] = [];
  let pageToken: string | undefined;
  do {
    const page = await quire.halfMessages().list(topic, { state, pageSize: PAGE_SIZE, pageToken });
    messages.push(...page.messages.map(shownHalfMessage));
    pageToken = page.nextPageToken;
  } while (pageToken !== undefined && messages.length < LISTED_MAX);
  return { messages: messages.sort((a, b) => a.storedMs - b.storedMs), hasMore: pageToken !== undefined };
}

function listText({ messages, hasMore }: Listed): string | undefined {
  if (messages.length === 0) return undefined;
  const rows = messages.map(({ transactionId, state, storedMs, checks, checksMax, messageId, preview }) => [
    transactionId,
    state,
    formatTime(storedMs),
    `${checks} of ${checksMax}`,
    printable(messageId),
    fitText(printable(preview), VALUE_COLUMNS),
  ]);
  const more = hasMore
    ? `\n\nThe topic has more than these ${formatCount(messages.length)}. Decide some to see the others.`
    : "";
  return table(["TRANSACTION", "STATE", "SENT", "CHECKS", "MESSAGE ID", "VALUE"], rows) + more;
}

function countsText(counts: HalfMessageCounts): string {
  const rows = counts.topics.map(({ topic, undecided, oldestAgeMs, dead, bytes }) => [
    topic,
    formatCount(undecided),
    formatDuration(undecided === 0 ? undefined : oldestAgeMs),
    formatCount(dead),
    formatBytes(bytes),
  ]);
  const found =
    rows.length === 0 ? "No half messages were found." : table(["TOPIC", "UNDECIDED", "OLDEST", "DEAD", "SIZE"], rows);
  return [found, unreportedText(counts, "Half messages") ?? []].flat().join("\n\n");
}
