/** Finds out where a group is behind, and which keys wait there. */
import { type CallContext, countdown, ownCall } from "../../base/call-context.ts";
import { QuireError, toRefusal } from "../../base/errors.ts";
import { compileFilter } from "../../base/filters/compile-filter.ts";
import type { Filter } from "../../base/filters/filter.ts";
import { offset } from "../../base/ids.ts";
import { KIB } from "../../base/limits.ts";
import { servedBytesMaxOf } from "../../base/topics/size-limits.ts";
import type { Backlog, KeySample, PartitionBacklog } from "../../core/broker/group-offsets/backlog.ts";
import { RecordsCursor } from "../../wire/codecs/records-codec.ts";
import { firstPlace } from "./describe-group.ts";
import { fetch } from "./fetch.ts";
import type { DescribedPartition, GroupDescription, GroupPlace } from "./group-description.ts";
import type { Routing } from "./routing.ts";
import { selectBatches } from "./streams/follow/select-batches.ts";

const EXAMINE_MS_MAX = 10_000;
/** The sample comes from several places of the backlog, so that one burst of a key does not decide. */
const PLACES = 4;
const PLACE_RECORDS_MAX = 250;
const PLACE_BYTES_MAX = 256 * KIB;
const STORE_WAIT_MS_MAX = 1_000;

/**
 * Looks at the partitions in the first part of the group's description, which are at least 1,000. Returns undefined if
 * none of them has a backlog.
 *
 * @throws QuireError if the group cannot be described
 */
export async function examineBacklog(
  routing: Routing,
  describe: (after: GroupPlace, call: CallContext) => Promise<GroupDescription>,
): Promise<Backlog | undefined> {
  const call = ownCall(countdown(routing.clock, EXAMINE_MS_MAX));
  const described = await describe(firstPlace, call);
  const partitions = described.partitions.flatMap(backlogOf);
  const [worst] = partitions
    .filter(({ waits, lagRecords }) => !waits && lagRecords > 0)
    .sort((a, b) => b.lagMs - a.lagMs);
  if (worst === undefined) return undefined;
  const sample = await sampleKeys(routing, worst, described.summary.filter ?? {}, call).catch(toRefusal);
  return { partitions, worst, sample: sample instanceof QuireError ? undefined : sample };

  /** Leaves out the topics that no member reads any more, which are another problem. */
  function backlogOf({ topic, partition, owner, committed, waitsFor }: DescribedPartition): PartitionBacklog[] {
    const waits = waitsFor !== undefined;
    const isRead = waits || owner !== undefined || described.members.some(({ topics }) => topics.includes(topic));
    if (!isRead || committed instanceof QuireError) return [];
    const { logStartOffset, readableOffset, abortedRecords, lagMs, recordsPerSecond } = committed;
    const next = Math.max(committed.offset ?? 0, logStartOffset);
    const lagRecords = Math.max(0, readableOffset - next - abortedRecords);
    return [{ topic, partition, offset: next, lagRecords, lagMs, recordsPerSecond, waits }];
  }
}

async function sampleKeys(
  routing: Routing,
  { topic, partition, offset: first, lagRecords }: PartitionBacklog,
  filter: Filter,
  call: CallContext,
): Promise<KeySample | undefined> {
  const info = routing.view.topic(topic);
  const replicaSetId = info?.assignments[partition]?.replicaSetId;
  if (info === undefined || replicaSetId === undefined) return undefined;
  const selection = { replicaSetId, matcher: compileFilter(filter), recordBytesMax: servedBytesMaxOf(info.settings) };
  const request = { topic, partition, bytesMax: PLACE_BYTES_MAX, bytesMin: 1, waitMsMax: STORE_WAIT_MS_MAX };
  const keys = new Map<string, { records: number; offset: number }>();
  const step = Math.ceil(lagRecords / PLACES);
  let records = 0;
  let keyless = 0;
  for (let from = first; from < first + lagRecords; from += step) {
    const fetched = await fetch(routing, { ...request, offset: offset(from), kafkaCompressions: 0 }, call);
    const read = { ...fetched, partition, fromOffset: offset(from) };
    // A selection turns batches of any compression into plain records.
    const { batches } = await selectBatches(routing.dataPlane.selector, {
      ...selection,
      read,
      bytesMax: PLACE_BYTES_MAX,
    });
    const recordsMax = records + PLACE_RECORDS_MAX;
    for (const { baseOffset, body } of batches) {
      const cursor = new RecordsCursor(body);
      for (let at = baseOffset; at < from + step && records < recordsMax && cursor.next(); at++) {
        const key = cursor.key?.toString("latin1");
        records += 1;
        if (key === undefined) keyless += 1;
        else keys.set(key, { records: (keys.get(key)?.records ?? 0) + 1, offset: at });
      }
    }
  }
  return { records, keyless, topKey: [...keys.values()].sort((a, b) => b.records - a.records)[0] };
}
