import type { LocalDataPlane } from "../core/broker/data-plane.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { OwnLeaderships } from "../core/cluster/own-leaderships.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import { Parker } from "../server/parking/parker.ts";
import type { ParkingParts } from "../server/parking/parking-parts.ts";
import { Unparker } from "../server/parking/unparker.ts";
import type { Routing } from "../server/routing/routing.ts";
import type { BrokerContext } from "./broker-context.ts";
import type { ControlPlane } from "./create-control-plane.ts";

interface Parts {
  readonly view: LocalView;
  readonly metadata: MetadataMachine;
  readonly replicas: LocalReplicaManager;
  readonly ownLeaderships: OwnLeaderships;
  readonly controlPlane: ControlPlane;
  readonly dataPlane: LocalDataPlane;
  readonly routing: Routing;
}

export interface BrokerParking {
  /** Reads the rows of the parked replicas. Call it before the other replicas are opened. */
  load(): Promise<void>;
  start(): void;
  stop(): Promise<void>;
}

export function createParking(context: BrokerContext, parts: Parts): BrokerParking {
  const { config, disk, metrics } = context;
  const { view, metadata, replicas } = parts;
  const shared: ParkingParts = {
    view,
    replicas,
    peers: parts.routing.peers,
    queues: () => metadata.state.sections.queues,
    clock: context.ports.clock,
    time: disk.time,
    lane: context.scheduler.background("parking"),
    logger: context.logger.child({ part: "replica" }),
    metrics,
  };
  const parker = new Parker({
    ...shared,
    dataPlane: parts.dataPlane,
    targetOf: (id) => metadata.state.targetOf(id),
    settings: config.parking,
  });
  const unparker = new Unparker({
    ...shared,
    ownLeaderships: parts.ownLeaderships,
    open: (id) => parts.controlPlane.reconciler.unpark(id),
    electionTimeoutMs: config.timing.electionTimeoutMs,
  });
  view.onLeaderSought((id) => {
    replicas.seekLeader(id);
    unparker.seek(id);
  });
  metrics.gauge("quire_replicas_parked", (report) => report(replicas.parked.size, {}));
  return {
    async load() {
      // A replica whose log is lost or went back in time must be repaired without waiting for a client.
      const hasLog = await disk.logs.existing();
      await replicas.loadParked((record) => hasLog(record) && !disk.stamps.marks.isForgetful(record));
    },
    start() {
      unparker.start();
      parker.start();
    },
    stop() {
      parker.stop();
      return unparker.stop();
    },
  };
}
