import { once } from "node:events";
import { limits, MIB } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import { QuireError } from "../../client/index.ts";
import type { FollowRequest, FollowResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { fetchService } from "../../wire/services.ts";
import { fromGrpcError } from "../../wire/status.ts";
import { preferredType } from "../server/accept.ts";
import { Cursor } from "./cursor.ts";
import { errorJson } from "./errors.ts";
import { RECORD_PROPERTIES, RECORD_REQUIRED, recordJson } from "./record-json.ts";
import { integer, list, object, text, type V1Request, type V1Route } from "./route.ts";

/** Each reader may have megabytes under way. */
const READERS_MAX = 128;
const RECORDS = { value: 1_000, max: 10_000 };
const WAIT_MS = { value: 20_000, max: 60_000 };
/** A stream does not say that it has reached the end, so stored records need this time even without a wait. */
const READ_MS = 100;
/** A poll that has records waits this long for those of other partitions. */
const GATHER_MS = 20;
/** An answer ends with the record that exceeds this length. */
const ANSWER_LENGTH = MIB;
const NAMED_STARTS: Readonly<Record<string, number>> = { earliest: 1, latest: 2 };
const EVENTS = "text/event-stream";

function startIn({ query }: V1Request): NonNullable<Init<FollowRequest>["start"]> {
  if (["from", "offset", "timestampMs"].filter((name) => query.has(name)).length > 1)
    query.refuse(query.has("from") ? "from" : "offset", "use only one of from, offset and timestampMs");
  if (query.has("offset") && !query.has("partition")) query.refuse("offset", "also name its partition");
  if (query.has("offset")) return { offset: query.wholeNumber("offset") };
  if (query.has("timestampMs")) return { timestampMs: query.wholeNumber("timestampMs") };
  return { named: NAMED_STARTS[query.oneOf("from", Object.keys(NAMED_STARTS)) ?? "earliest"] };
}

/** Yields the messages of a Follow stream. Ends without an error when `signal` is aborted. */
async function* follow(request: V1Request, cursor: Cursor, signal: AbortSignal): AsyncGenerator<FollowResponse> {
  const { topic, query, plain } = request;
  const partition = query.wholeNumber("partition", { max: limits.partitionsPerTopic - 1 });
  const key = query.text("key");
  const where = query.text("where");
  const stream = await plain.follow({
    topic,
    topicId: cursor.topicId,
    offsets: cursor.offsets,
    partitions: partition === undefined ? [] : [partition],
    start: startIn(request),
    filter: key === undefined && where === undefined ? null : { key, where },
  });
  // A cancelled call reports an error after its reader has left.
  stream.on("error", () => {});
  const forget = onAbort(signal, () => stream.cancel());
  try {
    if (signal.aborted) return;
    for await (const bytes of stream as AsyncIterable<Buffer>) {
      if (signal.aborted) return;
      request.checkRoom();
      yield fetchService.Follow.responseDeserialize(bytes);
    }
  } catch (thrown) {
    if (!signal.aborted) throw fromGrpcError(thrown);
  } finally {
    forget();
    stream.cancel();
  }
}

/** The wait begins with the first message, so that even an empty answer has a cursor. */
async function poll(request: V1Request, cursor: Cursor, clock: Clock): Promise<Buffer> {
  const limit = request.query.wholeNumber("limit", { min: 1, max: RECORDS.max }) ?? RECORDS.value;
  const waitMs = request.query.wholeNumber("waitMs", WAIT_MS) ?? WAIT_MS.value;
  const done = new AbortController();
  const stop = (): void => done.abort();
  const forget = onAbort(request.signal, stop);
  const records: Buffer[] = [];
  let length = 0;
  let waiting: Timer | undefined;
  let gathering: Timer | undefined;
  try {
    if (request.signal.aborted) stop();
    reading: for await (const message of follow(request, cursor, done.signal)) {
      waiting ??= clock.after(Math.max(waitMs, READ_MS), stop);
      for (const record of cursor.pass(message)) {
        const json = Buffer.from((records.length === 0 ? "" : ",") + JSON.stringify(recordJson(record)));
        records.push(json);
        length += json.length;
        if (records.length === limit || length >= ANSWER_LENGTH) break reading;
        gathering ??= clock.after(GATHER_MS, stop);
      }
    }
  } catch (thrown) {
    // The records before a failure are delivered, and the next poll meets it again.
    if (records.length === 0) throw thrown;
  } finally {
    forget();
    waiting?.cancel();
    gathering?.cancel();
  }
  return Buffer.concat([Buffer.from('{"records":['), ...records, Buffer.from(`],"cursor":"${cursor}"}\n`)]);
}

function beginEvents({ response }: V1Request): void {
  // The second header keeps nginx from collecting the events.
  if (!response.headersSent) response.writeHead(200, { "Content-Type": EVENTS, "X-Accel-Buffering": "no" });
}

/** The id of an event is its cursor. An id without data moves a reader past gaps, and keeps the connection alive. */
async function streamEvents(request: V1Request, cursor: Cursor): Promise<undefined> {
  const { response, signal } = request;
  const drained = (): Promise<unknown> => once(response, "drain", { signal });
  for await (const message of follow(request, cursor, signal)) {
    beginEvents(request);
    for (const record of cursor.pass(message)) if (!response.write(eventOf(record, cursor))) await drained();
    if (!response.write(`id: ${cursor}\n\n`)) await drained();
  }
  return void response.end();
}

const eventOf = (record: FollowResponse["records"][number], cursor: Cursor): Buffer =>
  Buffer.from(`id: ${cursor}\ndata: ${JSON.stringify(recordJson(record))}\n\n`);

/** A browser never reconnects after the status of an error, so a failure that may pass is an event too. */
function endEvents(request: V1Request, thrown: unknown): undefined {
  const { response } = request;
  if (!(thrown instanceof QuireError) || (!response.headersSent && thrown.retry === "never")) throw thrown;
  beginEvents(request);
  return void response.end(`event: failure\ndata: ${JSON.stringify(errorJson(thrown))}\n\n`);
}

export function readRoute(clock: Clock): V1Route {
  let readers = 0;
  return {
    kind: "read",
    path: "/v1/topics/:topic/records",
    name: "readRecords",
    summary: "Returns the next records, and waits if there are none. To go on, repeat the request with its cursor.",
    query: {
      from: { ...text("Where to begin. Default: earliest."), enum: Object.keys(NAMED_STARTS) },
      timestampMs: integer("Instead of `from`, begins with the batch of this time, in milliseconds since 1970."),
      partition: integer("Reads only this partition."),
      offset: integer("Instead of `from`, begins at this offset of `partition`."),
      cursor: text("Continues after an earlier answer."),
      key: text("Returns only the records whose keys match this pattern."),
      where: text("Returns only the records whose headers meet this condition."),
      limit: integer(`The most records in an answer, up to ${RECORDS.max}. Default: ${RECORDS.value}.`),
      waitMs: integer(`The longest wait, up to ${WAIT_MS.max}. Default: ${WAIT_MS.value}.`),
    },
    headers: { "Last-Event-ID": text("Replaces `cursor`.") },
    answer: object(
      { records: list(object(RECORD_PROPERTIES, RECORD_REQUIRED)), cursor: text("The place after these records.") },
      ["records", "cursor"],
    ),
    events: "One event for each record, with its cursor as the id. An event named `failure` ends the stream.",
    async run(request) {
      const given = request.headers["last-event-id"]?.toString() || request.query.text("cursor");
      const cursor = given ? Cursor.parse(given) : new Cursor();
      const wantsEvents = preferredType(request, ["application/json", EVENTS]) === EVENTS;
      readers += 1;
      try {
        if (readers > READERS_MAX)
          throw new QuireError("TOO_MANY_STREAMS", `${READERS_MAX} HTTP readers are connected; use another broker`, {
            details: { limit: READERS_MAX },
          });
        return await (wantsEvents ? streamEvents(request, cursor) : poll(request, cursor, clock));
      } catch (thrown) {
        if (wantsEvents) return endEvents(request, thrown);
        throw thrown;
      } finally {
        readers -= 1;
      }
    },
  };
}
