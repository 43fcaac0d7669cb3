import { countdown, ownCall } from "../base/call-context.js";
import type { NodeId } from "../base/ids.js";
import type { LocalView } from "../core/cluster/local-view.js";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.js";
import type { Sizes } from "../core/cluster/moves/plan-evacuation.js";
import { RebuildJob } from "../core/cluster/rebuild/rebuild-job.js";
import type { LocalReplicaManager } from "../core/replica/replica-manager.js";
import { defineContacts } from "../server/routing/operations/contacts.js";
import type { Routing } from "../server/routing/routing.js";
import type { BrokerContext } from "./broker-context.js";

interface RebuildJobParts {
  readonly view: LocalView;
  readonly metadata: MetadataMachine;
  readonly replicas: LocalReplicaManager;
  readonly routing: Routing;
  readonly hasRoomAt: (broker: NodeId) => boolean;
}

const ANSWER_MS_MAX = 5_000;
/**
 * The longest stall of a receiver that a rebuild waits for, as a multiple of `disk.hungAfterMs`. A disk counts as sick
 * for up to 20 times that setting after its last sign (see `DiskMonitor`), so the wait must be longer than that.
 */
const STALL_TIMES_MAX = 60;

/** Creates the job that rebuilds the replicas of a broker that stays away. */
export function createRebuildJob(
  { config, ports, scheduler, logger }: BrokerContext,
  { view, metadata, replicas, routing, hasRoomAt }: RebuildJobParts,
  measure: () => Promise<Sizes>,
): RebuildJob {
  const { clock } = ports;
  const ask = defineContacts(routing.peers, view);
  return new RebuildJob({
    view,
    machine: metadata,
    host: replicas,
    delayMs: config.balance.rebuildAfterMs,
    stallMsMax: STALL_TIMES_MAX * config.disk.hungAfterMs,
    askContacts: (witness, about) => ask(witness, { about }, ownCall(countdown(clock, ANSWER_MS_MAX))),
    measure,
    hasRoom: (broker) => hasRoomAt(broker) && view.diskHealthOf(broker) === "healthy",
    clock,
    scheduler,
    logger: logger.child({ part: "rebuild" }),
  });
}
