/** The offsets at which consumers start, and to which they seek. */
import { limits } from "../../../../../base/limits.ts";
import type { TopicPartition } from "../../../../../core/cluster/view.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import type { Command } from "../command.ts";
import type { Handler } from "../edge.ts";
import { integerIn, textIn } from "../fields.ts";
import { groupOfRetryTopic, topicOf } from "../names.ts";
import { queuePositionsOf } from "./queue-positions.ts";
import { findQueue, findRecord, offsetAt } from "./queue-reads.ts";
import { toUse } from "./retry-topics.ts";

type Lookup = (routing: Routing, at: TopicPartition, call: SessionCall, command: Command) => Promise<number>;

/**
 * @param ofEmpty the answer for a retry topic that does not exist yet
 * @param isStart whether a consumer that has no offset in the queue begins at the answer
 */
const answering =
  (field: string, ofEmpty: number, lookUp: Lookup, { isStart = false } = {}): Handler =>
  async (edge, command, call, peer) => {
    const { routing } = edge;
    const at = { topic: topicOf(textIn(command, "topic")), partition: integerIn(command, "queueId") };
    await call.require(toUse(edge, "describe", at.topic, call));
    if (groupOfRetryTopic(at.topic) !== undefined && routing.view.topic(at.topic) === undefined)
      return { fields: { [field]: ofEmpty } };
    await findQueue(routing, at, call);
    const found = await lookUp(routing, at, call, command);
    if (isStart) queuePositionsOf(edge, peer).noteStart(at, found);
    return { fields: { [field]: found } };
  };

const earliest = (routing: Routing, at: TopicPartition, call: SessionCall): Promise<number> =>
  offsetAt(routing, at, { kind: "earliest" }, call);

export const minOffset = answering("offset", 0, earliest);

const latest: Lookup = (routing, at, call) => offsetAt(routing, at, { kind: "latest" }, call);

export const maxOffset = answering("offset", 0, latest, { isStart: true });

/** The first message from a time on, or with the upper boundary the last one up to it. */
const atTime: Lookup = async (routing, at, call, command) => {
  const isUpper = command.fields["boundaryType"]?.toUpperCase() === "UPPER";
  const timestampMs = Math.max(0, Math.min(integerIn(command, "timestamp") + Number(isUpper), limits.timestampMsMax));
  // The leader finds only the batch.
  const offset = await offsetAt(routing, at, { kind: "timestamp", timestampMs }, call);
  const first = await findRecord(routing, { ...at, offset }, call, (record) => record.timestampMs >= timestampMs);
  const found = first?.offset ?? offset;
  return isUpper ? Math.max(found - 1, await earliest(routing, at, call)) : found;
};

export const searchOffset = answering("offset", 0, atTime, { isStart: true });

export const earliestStoreTime = answering("timestamp", -1, async (routing, at, call) => {
  const first = await findRecord(routing, { ...at, offset: await earliest(routing, at, call) }, call);
  return first?.timestampMs ?? -1;
});
