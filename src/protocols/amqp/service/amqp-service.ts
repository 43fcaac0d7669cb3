/**
 * The RPCs of AmqpService. They pass the caller's session on, because the functions that they call check the
 * permissions and write the audit log.
 */

import { createHash } from "node:crypto";
import type { Edge } from "../../../api/edge.ts";
import { ListPage } from "../../../api/list-page.ts";
import { authorsBytes, authorshipField, parseAuthors, showsAuthors } from "../../../api/security/authorship.ts";
import {
  count,
  integer,
  offsetField,
  queueGroupName,
  refuseField,
  required,
  timestampField,
  topicName,
} from "../../../api/validate.ts";
import { sumOf } from "../../../base/algorithms/sum-of.ts";
import type { CallContext } from "../../../base/call-context.ts";
import { limits } from "../../../base/limits.ts";
import { filterInTurns } from "../../../base/scheduler/long-lists.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { mapSliced, runSliced } from "../../../base/scheduler/sliced.ts";
import { shown } from "../../../base/shown.ts";
import { checkReady } from "../../../server/routing/topics.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import type * as messages from "../../../wire/generated/messages.ts";
import type { Empty, Init } from "../../../wire/messages/messages.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { countOf, readInSlices } from "../model/definitions-file.ts";
import { AMQP_KINDS, type AmqpKind, type AmqpObject, isBuiltIn } from "../model/descriptions.ts";
import { objectFrom, objectMessage, queueMessage } from "../model/object-messages.ts";
import { ttlPeriod, ttlPeriodsOf } from "../model/queue-ttl.ts";
import { encodeTable, tableBytes } from "../model/table-codec.ts";
import type { AmqpName, BindingSpec, FormerTtl } from "../model/topology.ts";
import type { AmqpQueue } from "./amqp-queue.ts";
import type { AmqpRouting } from "./amqp-routing.ts";
import { declareObject, deleteObject } from "./definitions/change-objects.ts";
import { queueDescriber } from "./definitions/describe-queues.ts";
import { importFile } from "./definitions/import-definitions.ts";
import { countBindings, countQueues, listObjects } from "./definitions/list-objects.ts";
import { storedRoute } from "./rights/stored-route.ts";
import { exchangeKey } from "./topology/count-by-source.ts";

/** An object of a list. It costs little, because a list can have 250,000. Only those of the page become rows. */
interface Entry {
  /** Sorts and identifies it. */
  readonly key: string;
  /** The ready messages of a queue, if the list is sorted by them. */
  readonly ready?: number;
  row(): Row;
}

interface Row {
  readonly object: AmqpObject;
  message(): Init<messages.AmqpObjectMessage>;
  /** At least the size of the message. */
  bytes(): number;
}

interface Selection extends messages.ListAmqpObjectsRequest {
  readonly chosenVhost: string | undefined;
  matches(name: string): boolean;
}

/** The names, keys and numbers of one object. */
const OBJECT_BYTES = 2_500;
/** A byte of a table appears once as itself, and as up to six in JSON. */
const ARGUMENT_BYTES = 7;
const NUMBER_BYTES = 10;

const rowOf = (object: AmqpObject, message = () => objectMessage(object)): Row => ({
  object,
  message,
  bytes: () =>
    OBJECT_BYTES +
    ("arguments" in object.spec ? ARGUMENT_BYTES * tableBytes(object.spec.arguments) : 0) +
    ("definition" in object.spec ? amqpLimits.argumentsBytes + 3 * amqpLimits.patternLength : 0),
});

const nameKey = ({ vhost, name }: AmqpName): string => `${vhost}\0${name}`;

const fullerFirst = (a: Entry, b: Entry): number => (b.ready ?? 0) - (a.ready ?? 0) || (a.key < b.key ? -1 : 1);

const entriesOf = <Item>(lane: Lane, items: readonly Item[], entryOf: (item: Item) => Entry): Promise<Entry[]> =>
  runSliced(lane, mapSliced(items, entryOf));

const ENTRIES: Readonly<
  Record<AmqpKind, (edge: Edge & AmqpRouting, selection: Selection, context: CallContext) => Promise<Entry[]>>
> = {
  async vhost(edge, { chosenVhost, matches }, context) {
    const entries: Entry[] = [];
    for (const spec of await listObjects(edge, "vhost", chosenVhost, context)) {
      if (!matches(spec.name)) continue;
      await edge.scheduler.of(context).turn();
      const vhost = await withCounts(edge, spec.name, context);
      entries.push({ key: spec.name, row: () => rowOf({ kind: "vhost", spec }, () => ({ vhost })) });
    }
    return entries;
  },
  policy: async (edge, { chosenVhost, matches }, context) =>
    (await listObjects(edge, "policy", chosenVhost, context)).flatMap((spec) =>
      matches(spec.name) ? { key: nameKey(spec), row: () => rowOf({ kind: "policy", spec }) } : [],
    ),
  async exchange(edge, { chosenVhost, matches }, context) {
    const lane = edge.scheduler.of(context);
    const all = await listObjects(edge, "exchange", chosenVhost, context);
    const counts = await countBindings(edge, chosenVhost, context);
    return await entriesOf(lane, await filterInTurns(lane, all, ({ name }) => matches(name)), (exchange) => ({
      key: nameKey(exchange),
      row() {
        const spec = { ...exchange, bindings: counts.get(exchangeKey(exchange)) ?? 0 };
        return rowOf({ kind: "exchange", spec });
      },
    }));
  },
  async queue(edge, { chosenVhost: vhost, contains, matches, withoutStatus, fullestFirst }, context) {
    const lane = edge.scheduler.of(context);
    const all = await listObjects(edge, "queue", vhost, context);
    const queues = contains === "" ? all : await filterInTurns(lane, all, ({ spec }) => matches(spec.name));
    const { describe, readyOf } = await queueDescriber(
      edge,
      withoutStatus ? undefined : edge.statistics,
      queues,
      context,
    );
    const queueRow = (queue: AmqpQueue): Row => {
      const { spec, kind, rules } = queue;
      const ttls = kind === "stored" ? ttlPeriodsOf(rules, edge.time.now().latestMs) : [];
      const row = rowOf({ kind: "queue", spec }, () => queueMessage(describe(queue), !withoutStatus, ttls));
      const ttlBytes = sumOf(ttls, ({ endOffsets = [] }) => NUMBER_BYTES * (3 + endOffsets.length));
      return { ...row, bytes: () => row.bytes() + ttlBytes };
    };
    return await entriesOf(lane, queues, (queue) => ({
      key: nameKey(queue.spec),
      ready: fullestFirst ? readyOf(queue) : 0,
      row: () => queueRow(queue),
    }));
  },
  async binding(edge, { chosenVhost, matches, source }, context) {
    const lane = edge.scheduler.of(context);
    const bindings = await filterInTurns(
      lane,
      await listObjects(edge, "binding", chosenVhost, context),
      (each) =>
        (source === "" || each.source === source) && [each.source, each.destination, each.routingKey].some(matches),
    );
    return await entriesOf(lane, bindings, (spec) => ({
      key: keyOfBinding(spec),
      row: () => rowOf({ kind: "binding", spec }),
    }));
  },
};

/** The arguments are hashed, because a page token contains the key. */
const keyOfBinding = ({
  vhost,
  source,
  destination,
  destinationType,
  routingKey,
  arguments: table,
}: BindingSpec): string =>
  [
    vhost,
    source,
    destination,
    destinationType,
    routingKey,
    table.length === 0 ? "" : createHash("sha256").update(encodeTable(table)).digest("base64"),
  ].join("\0");

async function withCounts(edge: Edge & AmqpRouting, name: string, context: CallContext) {
  // The virtual host may have been deleted since it was listed.
  const exists = (): boolean => edge.amqp.topology.hasVhost(name);
  const list = async <Kind extends AmqpKind>(kind: Kind) =>
    exists() ? await listObjects(edge, kind, name, context) : [];
  return {
    name,
    defaultQueueType: edge.amqp.topology.defaultQueueType(name) ?? "",
    ...edge.amqp.topology.vhostDetails(name),
    policies: (await list("policy")).length,
    exchanges: (await list("exchange")).filter((exchange) => !isBuiltIn(exchange)).length,
    queues: exists() ? await countQueues(edge, name, context) : 0,
    bindings: exists() ? sumOf([...(await countBindings(edge, name, context)).values()], (count) => count) : 0,
  };
}

export async function listAmqpObjects(
  edge: Edge & AmqpRouting,
  request: messages.ListAmqpObjectsRequest,
  context: CallContext,
): Promise<Init<messages.ListAmqpObjectsResponse>> {
  const { vhost, contains, source, fullestFirst } = request;
  const kind =
    AMQP_KINDS.find((each) => each === request.kind) ??
    refuseField("kind", `is ${shown(request.kind)}`, `use one of ${AMQP_KINDS.join(", ")}`);
  for (const [field, text] of Object.entries({ vhost, contains, source })) {
    if (text.length > amqpLimits.nameBytes)
      refuseField(field, `has ${text.length} characters`, `the limit is ${amqpLimits.nameBytes}`);
  }
  const page = new ListPage(request, JSON.stringify([kind, vhost, contains, source, fullestFirst]));
  checkReady(edge.view);
  await edge.amqp.topology.catchUpIfPossible(context);
  const searched = contains.toLowerCase();
  const matches = (name: string): boolean => searched === "" || name.toLowerCase().includes(searched);
  const entries = await ENTRIES[kind](edge, { ...request, chosenVhost: vhost || undefined, matches }, context);
  const hasAuthors = showsAuthors(request, context);
  const routeOf = ({ object }: Row) => (hasAuthors ? storedRoute(edge, object) : undefined);
  const bytesOf = (entry: Entry): number => {
    const row = entry.row();
    return row.bytes() + authorsBytes(edge, routeOf(row));
  };
  const lane = edge.scheduler.of(context);
  const keyOf = ({ key }: Entry): string => key;
  const { items, nextPageToken } =
    fullestFirst && kind === "queue"
      ? page.ofItems(await runSliced(lane, page.sortForItems(entries, fullerFirst)), bytesOf)
      : page.ofNames(await runSliced(lane, page.sortForNames(entries, keyOf)), keyOf, bytesOf);
  const objects = items.map((entry) => {
    const row = entry.row();
    const route = routeOf(row);
    return { ...row.message(), ...(route?.authors && authorshipField(edge, route, route.needs())) };
  });
  return { objects, nextPageToken, total: entries.length };
}

export async function declareAmqpObject(
  edge: Edge & AmqpRouting,
  { object, attach, authorship }: messages.DeclareAmqpObjectRequest,
  call: SessionCall,
): Promise<Empty> {
  const parsed = parseObject(object);
  const authors = authorship ? parseAuthors(edge, authorship, call) : undefined;
  if (attach === null) await declareObject(edge, parsed, call, undefined, authors);
  else if (parsed.kind !== "queue")
    refuseField("attach", `is set for the kind ${parsed.kind}`, "set it only for a queue");
  else {
    const topic = topicName(attach.topic, "attach.topic");
    const group = attach.group === "" ? undefined : queueGroupName(attach.group, "attach.group");
    const ttls = parseTtls(attach, edge.view.topic(topic)?.partitions ?? limits.partitionsPerTopic);
    await declareObject(
      edge,
      parsed,
      call,
      { topic, group, ownsTopic: attach.ownsTopic, ...(ttls.length > 0 && { ttls }) },
      authors,
    );
  }
  return {};
}

export async function deleteAmqpObject(
  edge: Edge & AmqpRouting,
  request: messages.DeleteAmqpObjectRequest,
  call: SessionCall,
): Promise<messages.DeleteAmqpObjectResponse> {
  return {
    messages: await deleteObject(
      edge,
      parseObject(request.object),
      { ifUnused: request.ifUnused, ifEmpty: request.ifEmpty },
      call,
    ),
  };
}

export async function purgeAmqpQueue(
  { amqp }: AmqpRouting,
  { vhost, name }: messages.PurgeAmqpQueueRequest,
  call: SessionCall,
): Promise<messages.PurgeAmqpQueueResponse> {
  const queue = await amqp.topology.useQueue({ vhost, name }, "read", { call, connection: undefined });
  return { messages: await queue.purge(call) };
}

export async function importDefinitions(
  edge: Edge & AmqpRouting,
  { json, vhost, dryRun, passwordsOnly }: messages.ImportDefinitionsRequest,
  call: SessionCall,
): Promise<Init<messages.ImportDefinitionsResponse>> {
  const file = await runSliced(edge.scheduler.of(call), readInSlices(parseJson(json), vhost || undefined));
  if (countOf(file) > amqpLimits.importEntries)
    refuseField("json", `has ${countOf(file)} entries`, `divide it into parts of at most ${amqpLimits.importEntries}`);
  return { entries: await importFile(edge, file, { dryRun, passwordsOnly }, call) };
}

function parseTtls(
  { ttls }: NonNullable<messages.DeclareAmqpObjectRequest["attach"]>,
  partitions: number,
): FormerTtl[] {
  count(ttls, "attach.ttls", 0, amqpLimits.formerTtls + 1);
  return ttls.map(({ untilMs, ttlMs, endOffsets }) => {
    count(endOffsets, "attach.ttls.end_offsets", 0, partitions);
    if (ttlMs !== undefined) integer(ttlMs, "attach.ttls.ttl_ms", 0, Number.MAX_SAFE_INTEGER);
    for (const end of endOffsets) offsetField(end, "attach.ttls.end_offsets");
    return ttlPeriod(timestampField(untilMs, "attach.ttls.until_ms"), ttlMs, endOffsets);
  });
}

function parseObject(given: messages.AmqpObjectMessage | null): AmqpObject {
  const message = required(given, "object");
  const kind = message.kind ?? refuseField("object", "is empty", `set one of ${AMQP_KINDS.join(", ")}`);
  return { kind, spec: objectFrom(kind, message) } as AmqpObject;
}

/**
 * Parses the JSON of a request. The parser's message is left out, because it quotes the text, which may contain a
 * password.
 */
function parseJson(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return refuseField("json", "is not valid JSON", "send the definitions as RabbitMQ exports them");
  }
}
