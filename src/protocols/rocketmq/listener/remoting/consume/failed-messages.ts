/** Takes back the messages that consumers have failed to handle, for a later attempt or as dead letters. */
import { QuireError, toRefusal } from "../../../../../base/errors.ts";
import { shown } from "../../../../../base/shown.ts";
import { awaitTime } from "../../../../../server/routing/await-time.ts";
import { onTopic } from "../../../../../server/routing/needs.ts";
import { noteSource } from "../../../../../server/routing/note-source.ts";
import type { PlainRecord } from "../../../../../server/routing/plain-record.ts";
import { write } from "../../../../../server/routing/streams/write.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import { delayOfLevel } from "../../../model/delay-levels.ts";
import { appendLater } from "../../../service/delays/hold.ts";
import { topicsOfGroup } from "../../../service/groups/remoting-topics.ts";
import { RocketmqHeader } from "../../headers.ts";
import { unescaped } from "../../names.ts";
import { type Command, ResponseCode } from "../command.ts";
import type { Handler, RemotingEdge } from "../edge.ts";
import { integerIn, textIn } from "../fields.ts";
import { deadLetterTopicOf, groupOf, groupOfRetryTopic, retryTopicOf, topicOf } from "../names.ts";
import { CPP, type Place, placeOf, positionOf, tagOf } from "../position.ts";
import { Property, withoutSeparators } from "../properties.ts";
import { FinalRefusal } from "../refusal.ts";
import { recordOf, type SpecialSend, sendAnswer } from "../sent-message.ts";
import { sentMessageOf } from "../stored-message.ts";
import { deadLetter, type Failure, headerOf, retryRecord, sourceTopicOf, validTopic } from "./failed-record.ts";
import { findKnownRecord, type QueueRecord } from "./queue-reads.ts";
import { ensureDeadLetterTopic, ensureRetryTopic, toRead, toReadSource, toUse, withImplied } from "./retry-topics.ts";

/** RocketMQ's defaults. The first retry has level 3, and each further one the next level. */
const RETRIES_MAX = 16;
const FIRST_LEVEL = 3;

/** The request has a position but no message. A client sends the message itself if this fails: see `retrySendOf`. */
export const sendBack: Handler = async (edge, command, call) => {
  const group = groupOf(textIn(command, "group"));
  const place = placeOf(textIn(command, "offset"), command.language);
  if (place.isRetry || place.topicTag === undefined) {
    await takeBack(edge, command, call, place.isRetry ? undefined : textIn(command, "originTopic"));
    return {};
  }
  // Two topics with the same tag are rare, and a needless retry is better than a lost message.
  const topics = command.fields["originTopic"] ? [command.fields["originTopic"]] : taggedTopics(edge, group, place);
  const outcomes = await Promise.all(topics.map((topic) => takeBack(edge, command, call, topic).catch(toRefusal)));
  const passing = outcomes.find((outcome) => outcome !== undefined && !(outcome instanceof FinalRefusal));
  if (passing !== undefined) throw passing;
  if (outcomes.includes(undefined)) return {};
  throw outcomes[0] ?? new FinalRefusal(ResponseCode.SYSTEM_ERROR, `group ${group} does not read the message's topic`);
};

/** Returns the topics of a group that have the tag of this place, by their names in the client. */
function taggedTopics({ routing }: RemotingEdge, group: string, { topicTag }: Place): string[] {
  const topics = topicsOfGroup(routing.groups.group(group));
  return [...topics].filter((topic) => tagOf(topic) === topicTag && !groupOfRetryTopic(topic)).map(unescaped);
}

/** @param originTopic undefined for a message in the group's retry topic */
async function takeBack(
  edge: RemotingEdge,
  command: Command,
  call: SessionCall,
  originTopic: string | undefined,
): Promise<undefined> {
  const group = groupOf(textIn(command, "group"));
  const place = placeOf(textIn(command, "offset"), command.language);
  const topic = originTopic === undefined ? retryTopicOf(group) : topicOf(originTopic);
  const meantId = command.language === CPP ? command.fields["originMsgId"] : textIn(command, "originMsgId");
  const level = integerIn(command, "delayLevel", 0);
  const retriesMax = integerIn(command, "maxReconsumeTimes", RETRIES_MAX);
  await call.require(toRead(edge, group, topic));
  const isRetry = groupOfRetryTopic(topic) === group;
  const at = { topic, partition: place.partition, offset: place.offset };
  // A topic that was deleted and created again has other messages at the same offsets.
  const isMeant = (record: QueueRecord): boolean =>
    !meantId ||
    isOffsetIdOf(place, meantId) ||
    meantId === withoutSeparators(sentMessageOf(record, at).properties.get(Property.id) ?? "");
  const record = await findKnownRecord(edge.routing, at, call, isMeant);
  if (record === undefined) throw notStored(at, meantId ?? "");
  const { properties, reconsumeTimes } = sentMessageOf(record, at);
  const id = properties.get(Property.id) ?? "";
  if (isRetry) await call.require([...toRead(edge, group, topic), ...toReadSource(call, topic, sourceTopicOf(record))]);
  const failure: Failure = {
    group,
    // Only a retry is trusted with its source, because permissions depend on it and any producer can set properties.
    clientTopic: isRetry ? headerOf(record, Property.retryTopic) : originTopic,
    place: isRetry ? headerOf(record, RocketmqHeader.retryOf) : `${at.partition}:${at.offset}:${record.timestampMs}`,
    id,
    originId: properties.get(Property.originId) ?? id,
    attempts: reconsumeTimes + 1,
  };
  if (level < 0 || reconsumeTimes >= retriesMax) {
    await bury(edge, failure, deadLetter(record, failure, level < 0 ? "rejected" : "failed"), call);
  } else {
    const next = level || FIRST_LEVEL + reconsumeTimes;
    const retry = {
      failure,
      record: retryRecord(record, failure, next),
      level: next,
    };
    // A request with another level is no repetition, and its retry may be due much sooner.
    const retryId = `retry ${topic} ${at.partition} ${at.offset} ${id}${level === 0 ? "" : ` ${level}`}`;
    await retryLater(edge, { ...retry, id: retryId }, call);
  }
}

/** A client that has got no id with a message derives one from its position. */
const isOffsetIdOf = (place: Place, id: string): boolean =>
  /^[0-9A-F]{32}$/.test(id) && BigInt(`0x${id.slice(16)}`) === positionOf(place);

const notStored = ({ topic, partition, offset }: Place & { readonly topic: string }, id: string): FinalRefusal =>
  new FinalRefusal(
    ResponseCode.SYSTEM_ERROR,
    `${topic}/${partition} no longer has the message ${shown(id)} at offset ${offset}; a Java client retries its own copy, and a Go client drops it`,
  );

/**
 * Returns the handler of a send to a retry topic, or undefined for any other topic. Clients send there when `sendBack`
 * has failed, and when an orderly consumer has used up its attempts.
 */
export function retrySendOf(topic: string): SpecialSend | undefined {
  const group = groupOfRetryTopic(topic);
  if (group === undefined) return undefined;
  return async (edge, { message, maxReconsumeTimes = RETRIES_MAX }, call) => {
    const { routing } = edge;
    const { properties, reconsumeTimes } = message;
    const clientTopic = properties.get(Property.retryTopic);
    // A message from a topic that the group may not read would hold up its other retries.
    await call.require([...toUse(edge, "write", topic, call), ...toReadSource(call, topic, validTopic(clientTopic))]);
    const failure: Failure = {
      group,
      clientTopic,
      place: undefined,
      id: properties.get(Property.id) ?? routing.random.uuid(),
      originId: properties.get(Property.originId),
      attempts: Math.max(0, reconsumeTimes),
    };
    const level = Math.trunc(Number(properties.get(Property.delayLevel))) || 0;
    // The orderly consumers of Java client 4 do not count their last attempt. Only orderly consumers take locks.
    const isOrderly = (routing.groups.group(group)?.owners.size ?? 0) > 0;
    if (isOrderly || reconsumeTimes > maxReconsumeTimes) {
      // Every release sends the first level plus the earlier attempts, which shows whether it has counted the last one.
      const attempts = failure.attempts + (level === FIRST_LEVEL + reconsumeTimes ? 1 : 0);
      const letter = deadLetter(recordOf(message), { ...failure, attempts }, "failed");
      return sendAnswer(edge, message, await bury(edge, failure, letter, call));
    }
    const retry = {
      failure,
      record: retryRecord(recordOf(message), failure, level),
      id: `retry ${routing.random.uuid()}`,
    };
    return sendAnswer(edge, message, await retryLater(edge, { ...retry, level }, call));
  };
}

interface Retry {
  readonly failure: Failure;
  readonly record: PlainRecord;
  readonly level: number;
  /**
   * A repetition is dropped in the first half of the delay, so that a lost answer does not double the retries. A later
   * one may follow the retry's delivery, and is a new failure.
   */
  readonly id: string;
}

async function retryLater(
  edge: RemotingEdge,
  { failure, record, level, id }: Retry,
  call: SessionCall,
): Promise<Place> {
  const { routing, settings } = edge;
  const { group } = failure;
  const { name: topic } = await ensureRetryTopic(edge, group, call);
  const asGroup = withImplied(edge, call, { group, topic });
  await asGroup.require([onTopic("write", topic)]);
  await noteSourceOf(edge, topic, failure);
  if (level <= 0) return await writeOne(edge, topic, record, asGroup);
  const delayMs = delayOfLevel(settings.delayLevels, level);
  await awaitTime(routing, call);
  const dueMs = routing.time.now().latestMs + delayMs;
  return await appendLater(routing, { topic, record, dueMs, id, deduplicateMs: delayMs / 2 }, asGroup);
}

async function bury(edge: RemotingEdge, failure: Failure, letter: PlainRecord, call: SessionCall): Promise<Place> {
  const { group } = failure;
  const topic = deadLetterTopicOf(group);
  const asGroup = withImplied(edge, call, { group, topic });
  await asGroup.require([onTopic("write", topic)]);
  await ensureDeadLetterTopic(edge, group, call);
  await noteSourceOf(edge, topic, failure);
  return await writeOne(edge, topic, letter, asGroup);
}

async function noteSourceOf({ routing }: RemotingEdge, topic: string, { clientTopic }: Failure): Promise<void> {
  const source = validTopic(clientTopic);
  if (source !== undefined) await noteSource(routing, topic, source);
}

async function writeOne({ routing }: RemotingEdge, topic: string, record: PlainRecord, call: SessionCall) {
  const [part] = await write(routing, topic, [record], call);
  if (part === undefined || part.outcome instanceof QuireError) throw part?.outcome;
  return { partition: part.partition, offset: part.outcome.baseOffset };
}
