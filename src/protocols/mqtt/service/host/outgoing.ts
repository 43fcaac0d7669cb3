import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { StoredMessage } from "../../model/message.ts";
import type { Grant } from "../../model/subscription.ts";
import type { InflightMessage, Place } from "../../state/sessions/steps.ts";

/**
 * A message on its way to one client. It usually has only a place, so a slow subscriber keeps no payloads in memory.
 */
export class Outgoing implements Place {
  readonly source: ReplicaSetId;
  readonly offset: number;
  readonly grants: readonly Grant[];
  /** Null if the record is gone. */
  message: StoredMessage | null | undefined;
  isRetained = false;
  /** Set if the coordinator has chosen the packet id. */
  inflight: InflightMessage | undefined;
  /** For a shared delivery or a statistic: called when the client has the message, or will never get it. */
  settle: (() => void) | undefined;
  /** What the message waits for. `commit` is between PUBREC and PUBREL. */
  awaits: "turn" | "puback" | "pubrec" | "commit" | "pubcomp" | "nothing" = "turn";

  constructor(source: ReplicaSetId, offset: number, grants: readonly Grant[]) {
    this.source = source;
    this.offset = offset;
    this.grants = grants;
  }
}
