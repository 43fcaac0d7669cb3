/** Converts the entries of the consensus core to frames of the log, and back. */
import { QuireError } from "../../base/errors.ts";
import type { Offset } from "../../base/ids.ts";
import type { ClusterTime } from "../../base/ports.ts";
import { bodyFormatOf, endOffsetOf } from "../../base/records/frame.ts";
import { plainHeader } from "../../base/records/record-batch.ts";
import { type Entry, EntryKind } from "../consensus/types.ts";
import type { Frame } from "../storage/log.ts";
import { decodeConfiguration, encodeConfiguration } from "./configuration-codec.ts";
import type { Payload, Proposal } from "./replica-ports.ts";

export interface FrameOptions {
  readonly time: ClusterTime;
}

const EMPTY = Buffer.alloc(0);

const isFrame = (payload: Payload | null): payload is Frame => payload !== null && "index" in payload;
const isProposal = (payload: Payload | null): payload is Proposal =>
  payload !== null && "kind" in payload && !("index" in payload);

/** Ends the message of an error for two replicas that disagree about committed entries. */
export const LOST_ENTRIES_ADVICE =
  "one of the two disks has lost synced entries, for example because it was replaced with an old copy; " +
  "compare the replicas, and empty the data folder of the broker whose disk has lost entries";

/** Returns the frames of entries that are appended together. The first frame begins at `nextOffset`. */
export function framesOf(entries: readonly Entry<Payload>[], nextOffset: Offset, options: FrameOptions): Frame[] {
  let next = nextOffset;
  return entries.map((entry) => {
    const frame = isFrame(entry.payload) ? checkOffset(entry.payload, next) : newFrame(entry, next, options);
    next = endOffsetOf(frame);
    return frame;
  });
}

/**
 * Checks the offset of a frame from the leader, and returns the frame. A follower stores it unchanged, whatever its
 * version.
 *
 * @throws QuireError REPLICA_FAILED if the frame does not begin at the next offset of this log. Either this replica's
 * disk or the leader's has then lost synced entries, for example because it was replaced with an old copy. This replica
 * must stop, because it cannot tell which disk is wrong.
 */
function checkOffset(frame: Frame, nextOffset: Offset): Frame {
  const { index, term, baseOffset } = frame;
  if (baseOffset === nextOffset) return frame;
  throw new QuireError(
    "REPLICA_FAILED",
    `entry ${index} of term ${term} begins at offset ${baseOffset} in the leader's log, ` +
      `but the next offset of this log is ${nextOffset}: ${LOST_ENTRIES_ADVICE}`,
    { details: { index, term, offset: baseOffset, nextOffset } },
  );
}

/**
 * Creates the frame of a new entry. A leader assigns the offset only here, because the offset depends on the preceding
 * entries.
 */
function newFrame(
  { index, term, kind, payload, configuration }: Entry<Payload>,
  baseOffset: Offset,
  { time }: FrameOptions,
): Frame {
  const proposal = isProposal(payload) ? payload : undefined;
  const body = configuration === undefined ? (proposal?.body ?? EMPTY) : encodeConfiguration(configuration);
  const batch = proposal?.batch ?? plainHeader(body);
  return {
    version: 2,
    index,
    term,
    kind,
    baseOffset,
    offsetSpan: proposal?.offsetSpan ?? batch.recordCount,
    acceptedTimeMs: time.now().latestMs,
    bodyFormat: proposal?.bodyFormat ?? bodyFormatOf(kind),
    isTransactional: proposal?.isTransactional === true,
    batch,
    recordIndex: proposal?.recordIndex,
    body,
  };
}

/** Returns the entry of a frame. Decodes the configuration if there is one, because the core does not read payloads. */
export const entryOf = (frame: Frame): Entry<Payload> => {
  const { index, term, kind } = frame;
  if (kind !== EntryKind.configuration) return { index, term, kind, payload: frame };
  return { index, term, kind, payload: frame, configuration: decodeConfiguration(frame.body) };
};
