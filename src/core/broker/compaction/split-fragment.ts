import { KIB } from "../../../base/limits.ts";
import { Compression } from "../../../base/records/record-batch.ts";
import { decodeJobIndex, encodeJobIndex, type IndexedJob } from "../formats/job-index.ts";
import { timestampAfter } from "../formats/record-times.ts";
import type { Fragment } from "./fragments.ts";
import type { ScannedRecords } from "./scanned-records.ts";

/** What a pass does with a record. `hide` removes it for consumers, and keeps it for queue groups. */
export const Fate = { remove: 0, keep: 1, hide: 2 } as const;

/**
 * A fragment ends before it exceeds this size or number of records. This bounds a chunk, which cannot end within the
 * parts of an earlier fragment.
 */
const FRAGMENT_BYTES_MAX = 256 * KIB;
const FRAGMENT_RECORDS_MAX = 4_096;

/** Returns the remaining parts of a fragment, uncompressed. `fates` has the fate of each record. */
export function* splitFragment(fragment: Fragment, records: ScannedRecords, fates: Uint8Array): Generator<Fragment> {
  const jobs = fragment.recordIndex === undefined ? [] : decodeJobIndex(fragment.recordIndex).jobs;
  let nextJob = 0;
  for (let first = 0, end = 1; first < fragment.recordCount; first = end++) {
    if (fates[first] === Fate.remove) continue;
    const endMax = Math.min(fragment.recordCount, first + FRAGMENT_RECORDS_MAX);
    const bytesEnd = records.startOf(first) + FRAGMENT_BYTES_MAX;
    while (end < endMax && fates[end] === fates[first] && (records.ends[end] as number) <= bytesEnd) end++;
    const own: IndexedJob[] = [];
    for (let job = jobs[nextJob]; job !== undefined && job.position < end; job = jobs[++nextJob]) {
      if (job.position >= first) own.push({ ...job, position: job.position - first });
    }
    yield partOf(fragment, records, { first, end, isHidden: fates[first] === Fate.hide, jobs: own });
  }
}

interface Part {
  readonly first: number;
  readonly end: number;
  readonly isHidden: boolean;
  readonly jobs: readonly IndexedJob[];
}

function partOf(fragment: Fragment, records: ScannedRecords, { first, end, isHidden, jobs }: Part): Fragment {
  const body = records.body.subarray(records.startOf(first), records.startOf(end));
  let deltaMs = 0;
  for (let at = first; at < end; at++) deltaMs = Math.max(deltaMs, records.timestampDeltasMs[at] as number);
  return {
    baseOffset: fragment.baseOffset + first,
    recordCount: end - first,
    term: fragment.term,
    acceptedMs: fragment.acceptedMs,
    baseTimestampMs: fragment.baseTimestampMs,
    maxTimestampMs: timestampAfter(fragment.baseTimestampMs, deltaMs),
    priority: fragment.priority,
    compression: Compression.none,
    uncompressedBytes: body.length,
    isHidden,
    recordIndex: jobs.length === 0 ? undefined : encodeJobIndex({ occurrence: undefined, jobs }),
    body,
  };
}
