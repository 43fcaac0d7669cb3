import type { QuireError } from "../base/errors.js";
import type { NodeId } from "../base/ids.js";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.js";
import type { Reconciler } from "../core/cluster/reconciler.js";
import type { PeerNetwork } from "../core/links/peer-network.js";
import { peerTimingOf } from "../core/links/peer-timing.js";
import type { LocalReplicaManager } from "../core/replica/replica-manager.js";
import { LostRecords } from "../core/rollback/lost-records.js";
import { MessageGate } from "../core/rollback/message-gate.js";
import { RollbackRepair } from "../core/rollback/rollback-repair.js";
import { type Greeter, Witnesses } from "../core/rollback/witnesses.js";
import type { BrokerContext } from "./broker-context.js";

/** Functions, because these parts depend on the guard and are created after it. */
interface GuardedParts {
  readonly metadata: MetadataMachine;
  readonly network: () => PeerNetwork;
  readonly replicas: () => LocalReplicaManager;
  readonly reconciler: () => Reconciler;
}

/** Connects the parts of `core/rollback` to the links and replicas of a broker, and orders their steps in its start. */
export class RollbackGuard {
  readonly gate = new MessageGate();
  readonly witnesses: Witnesses;
  readonly repair: RollbackRepair;
  readonly lostRecords: LostRecords;
  readonly #context: BrokerContext;
  readonly #parts: GuardedParts;
  #areReplicasOpen = false;

  constructor(context: BrokerContext, parts: GuardedParts) {
    const { self, disk, config, ports } = context;
    const { stamps, logs } = disk;
    const { clock, files } = ports;
    const { metadata, replicas, reconciler } = parts;
    const logger = context.logger.child({ part: "rollback" });
    this.#context = context;
    this.#parts = parts;
    const replicaOf: LocalReplicaManager["get"] = (id) => replicas().get(id);
    this.lostRecords = new LostRecords({ files, dataFolder: config.dataFolder, replicaOf, clock, logger });
    this.repair = new RollbackRepair({
      stamps,
      store: disk.folder.store,
      logs,
      replicas,
      metadata,
      recreate: (id, removal) => reconciler().recreate(id, removal),
      lostRecords: this.lostRecords,
      clock,
      logger,
    });
    this.witnesses = new Witnesses({
      self,
      stamps,
      logger,
      admitRollback: (fork, seenCount) => this.gate.closedDuring(() => this.repair.admitRollback(fork, seenCount)),
      mayGiveWay: () => this.#areReplicasOpen,
      giveWay: (fork, verdict) => this.repair.giveWay(fork, verdict),
    });
  }

  /** Returns why the link to the sender of a greeting must wait, or undefined. */
  examine(from: Greeter, greeting: string): QuireError | undefined {
    const refusal = this.witnesses.examine(from, greeting);
    this.gate.heard(from.nodeId);
    return refusal;
  }

  /** Must be called before a replica is opened. */
  async start(): Promise<void> {
    const { disk } = this.#context;
    const { replicas, network } = this.#parts;
    replicas().watchAll({
      changed: (replica) => this.repair.changed(replica),
      removed: (replica) => disk.stamps.marks.closed(replica),
    });
    disk.stamps.watch(() => network().announceStamp());
    await this.lostRecords.start();
  }

  /**
   * Waits for the brokers that have seen this disk before, and then runs `openReplicas`. Until then, the replica of
   * the metadata gets no messages.
   */
  async afterWitnesses(openReplicas: () => Promise<void>): Promise<void> {
    const { disk, config, ports } = this.#context;
    const isWitness = (peer: NodeId): boolean => disk.stamps.sightings.has(peer);
    const witnesses = [...this.#parts.network().peers].filter(isWitness);
    await this.gate.awaitWitnesses(witnesses, ports.clock, peerTimingOf(config.timing).handshakeMs);
    await this.witnesses.settled();
    await this.repair.releaseSoleMetadata();
    await openReplicas();
    this.#areReplicasOpen = true;
  }

  /** Call it when the links are closed. */
  async stop(): Promise<void> {
    await this.witnesses.settled();
    await this.lostRecords.stop();
  }
}
