import { MIB } from "../../base/limits.ts";
import { MalformedError } from "../../wire/protobuf/proto-reader.ts";
import type { ReplicaEnvelope } from "../replica/replica-ports.ts";
import type { SnapshotPart } from "./envelope-codec.ts";

/** The maximum total size of the unfinished snapshots on one stream. A correct broker stays far below it. */
const UNFINISHED_BYTES_MAX = 256 * MIB;

interface Assembly {
  readonly first: SnapshotPart;
  readonly parts: Buffer[];
  bytes: number;
}

/**
 * Joins the parts of snapshots that arrive on one incoming stream. The parts of a snapshot arrive in order, but the
 * last ones may be missing, because the sender drops its queue when the link goes down.
 */
export class SnapshotAssembler {
  readonly #assemblies = new Map<number, Assembly>();
  #bytes = 0;

  /**
   * Adds a part. Returns the whole snapshot after its last part, and undefined before. The first part of a snapshot
   * discards an unfinished snapshot of the same replica set.
   *
   * @throws MalformedError if the part does not continue its snapshot, or if the unfinished snapshots become too large
   */
  accept(part: SnapshotPart): ReplicaEnvelope | undefined {
    const set = part.envelope.replicaSetId;
    if (part.partOffset === 0) {
      this.#forget(set);
      if (part.part.length === part.stateBytes) return whole(part, part.part);
      this.#assemblies.set(set, { first: part, parts: [], bytes: 0 });
    }
    const assembly = this.#assemblies.get(set);
    // A part is useless if the first part of its snapshot is missing.
    if (assembly === undefined) return undefined;
    if (!continues(assembly, part))
      throw new MalformedError(`a part of a snapshot of replica set ${set} does not continue the part before it`);
    assembly.parts.push(part.part);
    assembly.bytes += part.part.length;
    this.#bytes += part.part.length;
    if (this.#bytes > UNFINISHED_BYTES_MAX)
      throw new MalformedError(`unfinished snapshots exceed ${UNFINISHED_BYTES_MAX} bytes`);
    if (assembly.bytes < part.stateBytes) return undefined;
    this.#forget(set);
    return whole(assembly.first, Buffer.concat(assembly.parts));
  }

  #forget(set: number): void {
    this.#bytes -= this.#assemblies.get(set)?.bytes ?? 0;
    this.#assemblies.delete(set);
  }
}

function continues({ first, bytes }: Assembly, part: SnapshotPart): boolean {
  return (
    part.part.length > 0 &&
    part.partOffset === bytes &&
    part.stateBytes === first.stateBytes &&
    part.term === first.term &&
    part.snapshot.index === first.snapshot.index &&
    part.snapshot.term === first.snapshot.term &&
    part.envelope.from === first.envelope.from &&
    part.envelope.to === first.envelope.to
  );
}

const whole = ({ envelope, term, snapshot, nextOffset }: SnapshotPart, state: Buffer): ReplicaEnvelope => ({
  ...envelope,
  message: { kind: "snapshot", term, snapshot, state: { nextOffset, state } },
});
