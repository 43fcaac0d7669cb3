/** Selects the finished jobs or dead letters of one partition for a list that begins with the newest. */
import type { OffsetSet } from "../../formats/offset-set.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import type { EndKey, PartitionRequest } from "../queues-port.ts";
import { droppedUntilMs } from "./find-jobs.ts";

type Request = PartitionRequest<"newest">;

/** The time of the dead letters that their topic has not acknowledged yet, which are the newest. */
const UNWRITTEN_MS = 2 ** 48;

export const newestFirst = (a: EndKey, b: EndKey): number => b[0] - a[0] || b[1] - a[1] || b[2] - a[2];

export const newestJobs = (dispatcher: Dispatcher, request: Request): EndKey[] =>
  (request.state === "dead" ? newestDead : newestFinished)(dispatcher, request);

const firstOf = (keys: EndKey[], { below, countMax }: Request): EndKey[] =>
  keys
    .filter((key) => newestFirst(below, key) < 0)
    .sort(newestFirst)
    .slice(0, countMax);

function newestFinished(dispatcher: Dispatcher, request: Request): EndKey[] {
  const { partition, below, countMax } = request;
  const untilMs = droppedUntilMs(dispatcher);
  const pages = dispatcher.state.finished?.pages.filter(({ timeMsMin }) => timeMsMin <= below[0]) ?? [];
  let keys: EndKey[] = [];
  for (const page of pages.reverse()) {
    if (page.timeMsMax < (keys[countMax - 1]?.[0] ?? untilMs)) continue;
    const own = page.rows().map((row): EndKey => [page.timeMsAt(row), partition, page.offsetAt(row)]);
    keys = firstOf([...keys, ...own.filter(([timeMs]) => timeMs > untilMs)], request);
  }
  return keys;
}

function newestDead({ state: { dead, tried }, partition: { replica } }: Dispatcher, request: Request): EndKey[] {
  const { partition, below, countMax } = request;
  const { described, offsets } = dead;
  const keys = described.map((offset): EndKey => [Math.floor(dead.get(offset)?.timeMs ?? 0), partition, offset]);
  for (const [offset, { deadReason }] of tried.dying === 0 ? [] : tried.all)
    if (deadReason !== undefined) keys.push([UNWRITTEN_MS, partition, offset]);
  // Older dead letters have lost their time, and follow from the highest offset down.
  const end =
    below[0] === 0 && below[1] === partition ? Math.min(below[2], replica.highWatermark) : replica.highWatermark;
  for (const offset of lastBefore(offsets, end, countMax + described.length))
    if (!dead.isDescribed(offset)) keys.push([0, partition, offset]);
  return firstOf(keys, request);
}

/** Returns `count` offsets, which include the last `count` before `end`. `firstPosition` handles only 31 bits. */
function lastBefore(offsets: OffsetSet, end: number, count: number): number[] {
  let from = end;
  for (let stride = 2 ** 48; stride >= 1; stride /= 2)
    if (stride <= from && offsets.count(from - stride, end) <= count) from -= stride;
  return offsets.list(from, count);
}
