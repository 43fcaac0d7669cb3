/**
 * The request by which a replica gets copies of its damaged entries from the other replicas.
 *
 * Brokers need no coordination. Log index and term identify an entry, so any replica's copy is right, whatever its
 * role. Damage that the request meets is only an answer. Replicas can thus repair each other at the same time, as long
 * as each entry is intact somewhere.
 */

import { countdown, ownCall } from "../../base/call-context.ts";
import { toQuireError } from "../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../base/ids.ts";
import { KIB, MIB } from "../../base/limits.ts";
import type { Frame } from "../../base/records/frame.ts";
import { decodeFrames, frameBytes, writeFrame } from "../../base/records/frame-codec.ts";
import type { ParkedRows, Replica } from "../../core/replica/replica-ports.ts";
import type { Log } from "../../core/storage/log.ts";
import type { NoCopy, VerifierHost, WantedEntries } from "../../core/storage/log-verifier.ts";
import { onCluster } from "../routing/needs.ts";
import type { AskBroker } from "../routing/peers/peer-call.ts";
import type { Routing } from "../routing/routing.ts";

const CALL_MS_MAX = 10_000;
/** The size of the entries in one answer, unless the first entry is larger. */
const COPY_BYTES_MAX = 256 * KIB;
/** A larger entry travels in slices of this size, which fit into a request between brokers as base64. */
const SLICE_BYTES = MIB;

export interface VerifiedReplica
  extends Pick<Replica, "replicaSetId" | "replicaId" | "configuration" | "failure" | "noteUse"> {
  readonly logStartOffset: Replica["logStartOffset"];
  readonly supersede: VerifierHost["supersede"];
  readonly log: Pick<Log, "logStart" | "lastIndex" | "bytes" | "termAt" | "readForRepair" | "verifier">;
}

export interface VerifiedReplicas {
  get(id: ReplicaSetId): VerifiedReplica | undefined;
  all(): Iterable<VerifiedReplica>;
  readonly parked?: Pick<ParkedRows, "get" | "all">;
  /** Whether the disk has a replica of this set that is neither open nor being removed. */
  isClosed(id: ReplicaSetId): Promise<boolean>;
}

interface CopyRequest extends WantedEntries {
  readonly replicaSetId: ReplicaSetId;
  /** The bytes of a large entry that earlier answers have brought. */
  readonly skipBytes: number;
}

/** `slice` is a part of the encoded frames, as base64. A replica without the entry names the start of its log. */
type CopyAnswer = { readonly slice: string; readonly totalBytes: number } | { readonly droppedThrough: number };

/** Both sides read only the log, so a request wakes no replica and needs no leader. */
export class EntryCopies {
  readonly #routing: Pick<Routing, "clock" | "view">;
  readonly #ask: AskBroker<CopyRequest, CopyAnswer>;

  constructor(
    routing: Pick<Routing, "peers" | "clock" | "view">,
    replicas: VerifiedReplicas,
    unpark?: (id: ReplicaSetId) => Promise<void>,
  ) {
    this.#routing = routing;
    this.#ask = routing.peers.defineForBrokers<CopyRequest, CopyAnswer>({
      kind: "copy-entries",
      writes: false,
      needs: () => [onCluster("alter")],
      async answer(request) {
        await unpark?.(request.replicaSetId);
        return await answer(replicas.get(request.replicaSetId), request);
      },
    });
  }

  /** Asks the other members of a replica's set in turn, until one has the first entry. */
  async fetch(replica: VerifiedReplica, wanted: WantedEntries): Promise<readonly Frame[] | NoCopy> {
    const { view } = this.#routing;
    const { voters, learners, incoming } = replica.configuration;
    const others = new Set([...voters, ...(incoming?.voters ?? []), ...learners].map(({ nodeId }) => nodeId));
    others.delete(view.self);
    if (others.size === 0) return { obstacle: "there is no other replica", droppedThrough: 0 };
    const failures: NoCopy[] = [];
    // A broker with a hung disk would use up the time limit of every request.
    const sickness = (nodeId: NodeId): number => Number(view.diskHealthOf(nodeId) !== "healthy");
    for (const nodeId of [...others].sort((a, b) => sickness(a) - sickness(b))) {
      const outcome = await this.#fetchFrom(nodeId, { ...wanted, replicaSetId: replica.replicaSetId, skipBytes: 0 });
      if (!("obstacle" in outcome)) return outcome;
      failures.push(outcome);
    }
    return {
      obstacle: failures.map(({ obstacle }) => obstacle).join(", and "),
      droppedThrough: Math.min(...failures.map(({ droppedThrough }) => droppedThrough)),
    };
  }

  async #fetchFrom(nodeId: NodeId, request: CopyRequest): Promise<readonly Frame[] | NoCopy> {
    const slices: Buffer[] = [];
    try {
      for (let skipBytes = 0; ;) {
        const call = ownCall(countdown(this.#routing.clock, CALL_MS_MAX));
        const answered = await this.#ask(nodeId, { ...request, skipBytes }, call);
        if ("droppedThrough" in answered) return { ...answered, obstacle: `broker ${nodeId} lacks these entries` };
        const slice = Buffer.from(answered.slice, "base64");
        slices.push(slice);
        skipBytes += slice.length;
        if (skipBytes >= answered.totalBytes) return decodeFrames(Buffer.concat(slices));
      }
    } catch (thrown) {
      const isDamaged = toQuireError(thrown).reason === "LOG_CORRUPT";
      const obstacle = isDamaged ? `the copy on broker ${nodeId} is damaged too` : `broker ${nodeId} does not answer`;
      return { obstacle, droppedThrough: 0 };
    }
  }
}

async function answer(replica: VerifiedReplica | undefined, request: CopyRequest): Promise<CopyAnswer> {
  const { from, term, through, skipBytes } = request;
  if (replica === undefined) return { droppedThrough: 0 };
  replica.noteUse?.();
  const { log } = replica;
  const hasEntry = from > log.logStart.index && log.termAt(from) === term;
  const frames = (hasEntry && (await log.readForRepair?.(from, through, COPY_BYTES_MAX))) || [];
  if (frames.length === 0) return { droppedThrough: from > log.logStart.index ? 0 : log.logStart.index };
  const bytes = Buffer.allocUnsafe(frames.reduce((sum, frame) => sum + frameBytes(frame), 0));
  let at = 0;
  for (const frame of frames) at = writeFrame(bytes, at, frame);
  return { slice: bytes.toString("base64", skipBytes, skipBytes + SLICE_BYTES), totalBytes: bytes.length };
}
