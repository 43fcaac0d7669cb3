import { QuireError } from "../base/errors.ts";
import { indexPlus, METADATA_REPLICA_SET } from "../base/ids.ts";
import { MIB } from "../base/limits.ts";
import type { Logger } from "../base/ports.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { MetadataState } from "../core/cluster/metadata/metadata-state.ts";
import type { Reconciler } from "../core/cluster/reconciler.ts";
import type { ClusterView } from "../core/cluster/view.ts";
import type { PeerNetwork } from "../core/links/peer-network.ts";
import { peerTimingOf } from "../core/links/peer-timing.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import type { Replica } from "../core/replica/replica-ports.ts";
import { GiveWay } from "../core/rollback/give-way.ts";
import type { Verdict } from "../core/rollback/greeting.ts";
import { LostRecords } from "../core/rollback/lost-records.ts";
import { MessageGate } from "../core/rollback/message-gate.ts";
import { OwnRollback } from "../core/rollback/own-rollback.ts";
import { type Greeter, Witnesses } from "../core/rollback/witnesses.ts";
import type { BrokerContext } from "./broker-context.ts";
import { createMetadata } from "./state-machines.ts";

/** Functions, because these parts depend on the guard and are created after it. */
interface GuardedParts {
  readonly metadata: MetadataMachine;
  readonly view: Pick<ClusterView, "ready">;
  readonly network: () => PeerNetwork;
  readonly replicas: () => LocalReplicaManager;
  readonly reconciler: () => Reconciler;
}

/** Connects the parts of `core/rollback` to the links and replicas of a broker, and orders their steps in its start. */
export class RollbackGuard {
  readonly gate = new MessageGate();
  readonly witnesses: Witnesses;
  readonly own: OwnRollback;
  readonly giveWay: GiveWay;
  readonly lostRecords: LostRecords;
  readonly #context: BrokerContext;
  readonly #parts: GuardedParts;
  readonly #logger: Logger;
  #areReplicasOpen = false;
  /** The runs whose verdicts have arrived before the replicas were open. */
  readonly #verdictsOfStart = new Set<number>();
  /** The last replica of the metadata that has caught up. */
  #currentMetadata: Replica | undefined;
  #afterMetadata: Promise<void> = Promise.resolve();

  constructor(context: BrokerContext, parts: GuardedParts) {
    const { self, disk, config, ports } = context;
    const { stamps, logs } = disk;
    const { store } = disk.folder;
    const { clock, files } = ports;
    const { metadata, replicas, reconciler } = parts;
    const logger = context.logger.child({ part: "rollback" });
    const replicaOf: LocalReplicaManager["get"] = (id) => replicas().get(id);
    const lostRecords = new LostRecords({ files, dataFolder: config.dataFolder, replicaOf, clock, logger });
    const isMetadataCurrent = (): boolean =>
      this.#currentMetadata !== undefined && this.#currentMetadata === replicaOf(METADATA_REPLICA_SET);
    this.#context = context;
    this.#parts = parts;
    this.#logger = logger;
    this.lostRecords = lostRecords;
    this.own = new OwnRollback({ stamps, store, replicas, metadata, isMetadataCurrent, lostRecords, clock, logger });
    this.giveWay = new GiveWay({
      stamps,
      store,
      logs,
      replicas,
      loggedMetadata: () => this.#loggedMetadata(),
      recreate: (id, removal) => reconciler().recreate(id, removal),
      lostRecords,
      clock,
    });
    this.witnesses = new Witnesses({
      self,
      stamps,
      logger,
      admitRollback: (fork) => this.gate.closedDuring(() => this.own.admit(fork)),
      mayGiveWay: (verdict) => this.#mayGiveWay(verdict),
      giveWay: (verdict) => this.giveWay.giveUp(verdict),
    });
  }

  /**
   * A broker that has served with its metadata starts again before it gives that up, because all that is running would
   * take its topics for deleted. It does not if its start has already heard that verdict: its view can then be ready
   * only because the witnesses have a quorum of their own, which they would have after every further start too.
   */
  #mayGiveWay({ runId, movedOn }: Verdict): boolean {
    if (!this.#areReplicasOpen) {
      this.#verdictsOfStart.add(runId);
      return false;
    }
    const mustStartAgain =
      this.#parts.view.ready && movedOn.includes(METADATA_REPLICA_SET) && !this.#verdictsOfStart.has(runId);
    if (mustStartAgain) this.#context.startAgain();
    return !mustStartAgain;
  }

  /** Returns why the link to the sender of a greeting must wait, or undefined. */
  examine(from: Greeter, greeting: string): QuireError | undefined {
    const refusal = this.witnesses.examine(from, greeting);
    this.gate.heard(from.nodeId);
    return refusal;
  }

  /**
   * Ends this broker if one that its current metadata lacks has seen a later state of its disk. The folder is then from
   * a time in which this broker needed no other for a quorum, and it serves a cluster of its own.
   */
  examineStranger(from: Greeter, greeting: string): void {
    if (!this.witnesses.revealsRollback(greeting)) return;
    const { config, fatal } = this.#context;
    const message =
      `the data folder ${config.dataFolder} went back to a time before broker ${from.nodeId} joined the cluster; ` +
      "move the folder away, and start this broker with an empty one and the setting join";
    fatal(new QuireError("DATA_FOLDER_MISMATCH", message, { details: { folder: config.dataFolder } }));
  }

  /** Must finish before a replica is opened. */
  async start(): Promise<void> {
    const { stamps } = this.#context.disk;
    const { replicas, network } = this.#parts;
    replicas().watchAll({
      changed: (replica) => {
        if (stamps.marks.changed(replica, stamps.nextCount)) stamps.changed();
        const hasCaughtUp = replica.replicaSetId === METADATA_REPLICA_SET && replica !== this.#currentMetadata;
        if (hasCaughtUp && replica.current) this.#onMetadataCurrent(replica);
      },
      removed: (replica) => stamps.marks.closed(replica),
    });
    stamps.watch(() => network().announceStamp());
    await this.lostRecords.start();
    await this.giveWay.start();
  }

  /** Waits for the greetings of the other brokers, and then runs `openReplicas`. */
  async afterWitnesses(openReplicas: () => Promise<void>): Promise<void> {
    const { config, ports } = this.#context;
    const { network, replicas } = this.#parts;
    const isNew = replicas().get(METADATA_REPLICA_SET)?.term === 0;
    const witnesses = isNew ? [] : [...network().peers];
    await this.gate.awaitWitnesses(witnesses, ports.clock, peerTimingOf(config.timing).handshakeMs);
    await this.witnesses.settled();
    await this.own.releaseSoleMetadata();
    await openReplicas();
    this.#areReplicasOpen = true;
    if (this.#currentMetadata !== undefined) this.#finishRepair();
  }

  /** Call it when the links are closed. */
  async stop(): Promise<void> {
    await this.witnesses.settled();
    await this.#afterMetadata;
    await this.lostRecords.stop();
  }

  #onMetadataCurrent(replica: Replica): void {
    this.#currentMetadata = replica;
    this.#context.disk.stamps.marks.limitUnknown(this.#parts.metadata.state.sections.replicaIds.save().nextReplicaId);
    if (this.#areReplicasOpen) this.#finishRepair();
  }

  /** Runs the steps that need current metadata and open replicas. */
  #finishRepair(): void {
    this.#afterMetadata = this.#afterMetadata
      .then(() => this.giveWay.confirm(this.#parts.metadata.state))
      .then(() => this.own.releaseSolePartitions())
      .catch((error: unknown) =>
        this.#logger.error({ error }, "could not finish the repair after a rollback; restart this broker"),
      );
  }

  async #loggedMetadata(): Promise<MetadataState> {
    const { metadata, replicas } = this.#parts;
    const replica = replicas().get(METADATA_REPLICA_SET);
    if (replica === undefined) return metadata.state;
    const { log, appliedIndex } = replica;
    const copy = createMetadata(this.#context.membership.founding);
    copy.restore(metadata.snapshot());
    for (let next = indexPlus(appliedIndex, 1); next <= log.lastIndex;) {
      const frames = await log.read(next, log.lastIndex, MIB);
      for (const frame of frames) copy.apply(frame);
      next = indexPlus(next, frames.length);
    }
    return copy.state;
  }
}
