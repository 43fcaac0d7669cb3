import { MIB } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import { bytes, type Quire, type ReceivedRecord, type Topic } from "../../../client/index.ts";
import type { RecordDecoder } from "../../../tools/registry/record-decoder.ts";
import { errorAnswer } from "../api-error.ts";
import { explainWait } from "../explain-wait.ts";
import { LineWriter } from "../line-writer.ts";
import type { SearchLine } from "../messages.ts";
import { OneAtATime } from "../one-at-a-time.ts";
import type { Route, StreamRequest } from "../routes.ts";
import { followNewest } from "./live-search.ts";
import { recordMatcher } from "./record-matcher.ts";
import { RecordSearch } from "./record-search.ts";
import { partitionsOfTopic, planSearch, type SearchParts } from "./search-plan.ts";
import { parseSearch, partitionsOf, type SearchRequest } from "./search-request.ts";

/** The memory for batches that were read ahead, and for matches that wait for those of other partitions. */
const SEARCH_MEMORY_BYTES = 6 * MIB;

/** The search in the records of a topic. */
export function searchRoute(clock: Clock, decoder?: RecordDecoder): Route {
  const timeLookups = new OneAtATime();
  return {
    kind: "stream",
    path: "/topics/:topic/records",
    memoryBytes: SEARCH_MEMORY_BYTES,
    run: (quire, request) =>
      answerSearch(quire, request, parseSearch(request.query), { clock, timeLookups, decoder, signal: request.signal }),
  };
}

type WriteLine = (line: SearchLine) => Promise<void>;
type RunSearch = (write: WriteLine) => Promise<void>;

async function answerSearch(
  quire: Quire,
  request: StreamRequest,
  search: SearchRequest,
  parts: SearchParts,
): Promise<void> {
  const { signal } = parts;
  const topic = quire.topic(request.topic, { serializer: bytes });
  // What fails before the answer begins has another HTTP status.
  const run =
    search.start === "live" ? await liveSearch(topic, search, parts) : await plannedSearch(topic, search, parts);
  const read = { topic: topic.name, partitions: search.partition === undefined ? undefined : [search.partition] };
  const writer = new LineWriter<SearchLine>(request.response, signal);
  try {
    await run((line) => writer.write(line));
  } catch (thrown) {
    signal.throwIfAborted();
    const { error, isUnexpected } = errorAnswer(await explainWait(quire, read, thrown));
    if (isUnexpected) throw thrown;
    await writer.write({ kind: "error", error });
  }
  writer.end();
}

async function liveSearch(
  topic: Topic<unknown>,
  search: SearchRequest,
  { clock, decoder, signal }: SearchParts,
): Promise<RunSearch> {
  const { leaderless, ...grown } = await partitionsOfTopic(topic, clock, signal);
  const chosen = partitionsOf(search, topic.name, grown);
  // A reader begins only when it knows the end of all its partitions. If none has a leader, there is nothing to do but
  // wait.
  const unavailable = chosen.every((partition) => leaderless.has(partition))
    ? []
    : chosen.filter((partition) => leaderless.has(partition));
  const partitions = unavailable.length === 0 ? chosen : chosen.filter((partition) => !leaderless.has(partition));
  const isAll =
    unavailable.length === 0 && search.partition === undefined && (search.key === undefined || search.allPartitions);
  const matches = recordMatcher(search.key, search.text, decoder);
  return (write) =>
    followNewest({
      topic,
      partitions: isAll ? undefined : partitions,
      unavailable,
      matches,
      decoder,
      clock,
      signal,
      write,
    });
}

async function plannedSearch(topic: Topic<unknown>, search: SearchRequest, parts: SearchParts): Promise<RunSearch> {
  const { cursors, sinceMs, unavailable, resume } = await planSearch(topic, search, parts);
  const hasText = recordMatcher(search.key, search.text, parts.decoder);
  const matches =
    sinceMs === 0 ? hasText : (record: ReceivedRecord<unknown>) => record.timestampMs >= sinceMs && hasText(record);
  const { limit, scanMax } = search;
  return async (write) => {
    const counts = await new RecordSearch({
      topic,
      cursors,
      matches,
      decoder: parts.decoder,
      limit,
      scanMax,
      clock: parts.clock,
      signal: parts.signal,
      write,
    }).run();
    const token = resume();
    await write({
      kind: "end",
      ...counts,
      ...(token !== undefined && { resume: token }),
      ...(unavailable.length > 0 && { unavailable }),
    });
  };
}
