import { unreachable } from "../../../base/assert.ts";
import { QuireError, toQuireError } from "../../../base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../base/feature-level.ts";
import type { Clock, Logger, Random } from "../../../base/ports.ts";
import { Backoff } from "../../../base/retry.ts";
import type { BrokerInfo } from "../view.ts";
import {
  type ClusterMembership,
  type ClusterMembershipStore,
  decodeClusterMembership,
  decodeFoundingRecord,
  encodeClusterMembership,
  encodeFoundingRecord,
  type FoundingRecord,
  founderOf,
  makeFoundingRecord,
} from "./cluster-membership.ts";
import { decideFormation, type FormationSituation, type FormationStep, type Probed } from "./formation-plan.ts";
import type { FormationHandler, FormationPeers, ProbeAnswer } from "./formation-types.ts";
import { canonicalPeerList, checkPeerList, type FoundingPeer } from "./peer-list.ts";

export interface FormationOptions {
  readonly self: BrokerInfo;
  /** The feature level of a cluster that this broker creates. Default: the highest that all founders support. */
  readonly foundingLevel?: number | undefined;
  /** The founders, including this broker. Empty for a broker that was started with join addresses. */
  readonly peers: readonly FoundingPeer[];
  /** Peer addresses of a cluster to join. With `peers` too, a cluster that answers at one of them comes first. */
  readonly join: readonly string[];
  /** See `FormationSituation`. */
  readonly foundingObstacle?: string | undefined;
  /**
   * How long a founder waits for the call of a running cluster before it creates one. The time begins when all founders
   * have answered. Default: 0.
   */
  readonly listenMs?: number;
  readonly store: ClusterMembershipStore;
  readonly network: FormationPeers;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;

/**
 * Makes this broker a member of a cluster, as a founder or by joining. A disk belongs to one cluster permanently. Also
 * answers the probes of other brokers, both before and after this broker has become a member.
 */
export class Formation implements FormationHandler {
  readonly #options: FormationOptions;
  #membership: ClusterMembership | undefined;
  #encodedRecord: Buffer | undefined;
  /**
   * Set when the write of the membership to disk begins. From then on, this broker cannot join or found another
   * cluster.
   */
  #saving: { readonly clusterId: string; readonly done: Promise<void> } | undefined;
  #registering = false;
  /**
   * The peer address of the last broker that has called. Silence does not clear it, because a cluster that has stopped
   * calling still exists.
   */
  #caller: string | undefined;
  #hasListened = false;
  #wake: () => void = () => undefined;
  /** The last logged reason for waiting. */
  #logged = "";

  private constructor(options: FormationOptions) {
    this.#options = options;
  }

  /**
   * Reads the membership from disk. Must finish before other brokers can probe this broker.
   * @throws QuireError INVALID_SETTING if the broker has no membership, and `peers` is invalid or both `peers` and
   *   `join` are empty; DATA_FOLDER_MISMATCH for a membership of another broker or disk; INVALID_FIELD if the
   *   membership cannot be decoded
   */
  static async open(options: FormationOptions): Promise<Formation> {
    const formation = new Formation(options);
    const bytes = await options.store.load();
    if (bytes !== undefined && bytes.length > 0) formation.#adopt(decodeClusterMembership(bytes));
    else if (options.peers.length > 0) checkPeerList(options.peers, options.self.nodeId);
    else if (options.join.length === 0)
      throw new QuireError(
        "INVALID_SETTING",
        "this broker does not belong to a cluster yet; set peers to create a cluster, or join to join an existing one",
      );
    return formation;
  }

  /** Undefined until this broker belongs to a cluster. */
  get membership(): ClusterMembership | undefined {
    return this.#membership;
  }

  /**
   * Resolves when this broker belongs to a cluster. Waits for other brokers without a time limit.
   *
   * @throws QuireError SHUTTING_DOWN when aborted; BROKER_REMOVED
   */
  async form(signal: AbortSignal): Promise<ClusterMembership> {
    const { self, peers, foundingObstacle, random } = this.#options;
    const stop = (): void => this.#wake();
    signal.addEventListener("abort", stop);
    try {
      const backoff = new Backoff(PAUSE_MS_MIN, PAUSE_MS_MAX);
      for (;;) {
        const pauseMs = backoff.next();
        await this.#saving?.done;
        if (this.#membership !== undefined) return this.#membership;
        if (signal.aborted) throw new QuireError("SHUTTING_DOWN", "stopped before this broker belonged to a cluster");
        const step = decideFormation({ self, peers, foundingObstacle, ...(await this.#probeAll()) });
        const listenMs = step.kind === "found" ? this.#beginListening() : 0;
        if (listenMs === 0) await this.#act(step);
        if (this.#membership === undefined && !signal.aborted)
          await this.#pause(listenMs || pauseMs / 2 + random.below(Math.ceil(pauseMs / 2)));
      }
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  /**
   * Notes that the broker at `peerAddress` expects this broker in its cluster. This broker then founds none, and keeps
   * the other founders from it.
   */
  onCall(peerAddress: string): void {
    this.#caller = peerAddress;
  }

  onProbe(): ProbeAnswer {
    const { self, peers } = this.#options;
    const known = { broker: self, featureLevel: NEWEST_FEATURE_LEVEL, founders: canonicalPeerList(peers) };
    if (this.#membership === undefined || this.#encodedRecord === undefined) {
      const busy = this.#saving !== undefined || this.#registering || this.#caller !== undefined || peers.length === 0;
      return { ...known, state: busy ? "joining" : "empty" };
    }
    return {
      ...known,
      state: "formed",
      clusterId: this.#membership.founding.clusterId,
      foundingRecord: this.#encodedRecord,
    };
  }

  async onFound(foundingRecord: Buffer): Promise<void> {
    const founding = decodeFoundingRecord(foundingRecord);
    if (this.#registering)
      throw new QuireError("CLUSTER_MISMATCH", `broker ${this.#options.self.nodeId} is already joining a cluster`);
    await this.#becomeFounder(founding);
  }

  /** Returns the time for which to wait for a call, or 0 if this broker has waited already. */
  #beginListening(): number {
    const { listenMs = 0 } = this.#options;
    if (this.#hasListened || listenMs === 0) return 0;
    this.#hasListened = true;
    this.#log({
      kind: "wait",
      why: `this broker creates a cluster in ${listenMs} ms, unless a running cluster calls it`,
    });
    return listenMs;
  }

  async #act(step: FormationStep): Promise<void> {
    // A founding record may have arrived during the probes.
    if (this.#saving !== undefined || this.#membership !== undefined) return;
    switch (step.kind) {
      case "wait":
      case "problem":
        this.#log(step);
        return;
      case "accept":
        return await this.#becomeFounder(step.founding);
      case "found":
        return await this.#found(step);
      case "join":
        return await this.#join(step);
      default:
        return unreachable(step);
    }
  }

  /**
   * Founds a cluster. The founding record is on this broker's disk before it is sent to any other broker. If this
   * broker crashes in between, the others get the record when they probe this broker after its restart. If its disk is
   * lost too, no broker has the record, and a new cluster is founded.
   */
  async #found(step: Extract<FormationStep, { kind: "found" }>): Promise<void> {
    const { brokers, peerList } = step;
    const featureLevel = this.#options.foundingLevel ?? step.featureLevel;
    const { network, random, logger, self } = this.#options;
    const founding = makeFoundingRecord(random.uuid(), peerList, brokers, featureLevel);
    await this.#becomeFounder(founding);
    logger.info({ clusterId: founding.clusterId, founders: peerList, featureLevel }, "founded a cluster");
    const record = encodeFoundingRecord(founding);
    for (const { nodeId, peerAddress } of founding.founders) {
      if (nodeId === self.nodeId) continue;
      // Sending the record only saves time. If a founder does not receive it, the founder gets it in the answer to its
      // next probe.
      void network
        .found(peerAddress, record, nodeId)
        .catch((error: unknown) =>
          logger.warn(
            { nodeId, peerAddress, why: toQuireError(error).message },
            "a founder has not accepted the founding record yet",
          ),
        );
    }
  }

  async #becomeFounder(founding: FoundingRecord): Promise<void> {
    const { nodeId, incarnation } = this.#options.self;
    const founder = founderOf(founding, this.#options.self);
    if (founder === undefined) {
      throw new QuireError(
        "CLUSTER_MISMATCH",
        `the founding record of cluster ${founding.clusterId} does not name broker ${nodeId} with its current disk`,
        {
          details: { nodeId, incarnation },
        },
      );
    }
    await this.#become({ founding, nodeId, incarnation, metadataReplicaId: founder.replicaId });
  }

  async #join({ founding, through }: Extract<FormationStep, { kind: "join" }>): Promise<void> {
    const { network, self, logger, random } = this.#options;
    const address = through[random.below(through.length)] ?? "";
    this.#registering = true;
    try {
      const { metadataReplicaId } = await network.register(address, self);
      await this.#become({ founding, nodeId: self.nodeId, incarnation: self.incarnation, metadataReplicaId });
      logger.info({ clusterId: founding.clusterId, through: address, metadataReplicaId }, "joined a cluster");
    } catch (error) {
      // An earlier attempt has succeeded without an answer, and an operator has removed this broker since.
      if (toQuireError(error).reason === "BROKER_REMOVED") throw error;
      // Another attempt is safe, because registration is idempotent.
      this.#log({ kind: "problem", why: `registering through ${address}: ${toQuireError(error).message}` });
    } finally {
      this.#registering = false;
    }
  }

  /** Writes the membership to disk. The first membership on a disk is final. */
  async #become(membership: ClusterMembership): Promise<void> {
    const { clusterId } = membership.founding;
    const present = this.#membership?.founding.clusterId ?? this.#saving?.clusterId;
    if (present !== undefined && present !== clusterId) {
      throw new QuireError(
        "CLUSTER_MISMATCH",
        `broker ${membership.nodeId} belongs to cluster ${present}, not to ${clusterId}`,
        {
          details: { clusterId: present },
        },
      );
    }
    if (this.#membership !== undefined) return;
    this.#saving ??= {
      clusterId,
      done: this.#options.store.save(encodeClusterMembership(membership)).then(() => this.#adopt(membership)),
    };
    await this.#saving.done;
    this.#wake();
  }

  #adopt(membership: ClusterMembership): void {
    const { nodeId, incarnation } = this.#options.self;
    if (membership.nodeId !== nodeId || membership.incarnation !== incarnation) {
      throw new QuireError(
        "DATA_FOLDER_MISMATCH",
        `the database in the data folder belongs to broker ${membership.nodeId} (incarnation ` +
          `${membership.incarnation}, cluster ${membership.founding.clusterId}), ` +
          `and the identity file to broker ${nodeId} (incarnation ${incarnation}); ` +
          "restore both from the same broker, and give each broker its own folder",
        { details: { found: membership.nodeId, nodeId } },
      );
    }
    this.#membership = membership;
    this.#encodedRecord = encodeFoundingRecord(membership.founding);
  }

  async #probeAll(): Promise<Pick<FormationSituation, "probed" | "caller">> {
    const { peers, join, self, network } = this.#options;
    const targets = [
      ...peers.filter((peer) => peer.nodeId !== self.nodeId),
      ...join.map((peerAddress) => ({ peerAddress, nodeId: undefined })),
    ];
    const probe = async (target: Omit<Probed, "answer">): Promise<Probed> => ({
      ...target,
      answer: await network.probe(target.peerAddress, target.nodeId).catch(() => undefined),
    });
    const probed = await Promise.all(targets.map(probe));
    const caller =
      this.#caller === undefined ? undefined : await probe({ peerAddress: this.#caller, nodeId: undefined });
    if (caller?.answer === undefined || caller.answer.state === "formed" || caller.peerAddress !== this.#caller)
      return { probed, caller };
    // The caller was emptied too, as when a deployment is recreated broker by broker. Any member that is left calls
    // while this broker listens again.
    this.#caller = undefined;
    this.#hasListened = false;
    return { probed };
  }

  async #pause(ms: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = this.#options.clock.after(ms, resolve);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
    this.#wake = () => undefined;
  }

  /** Logs the reason for waiting if it has changed since the last attempt. */
  #log({ kind, why }: { readonly kind: "wait" | "problem"; readonly why: string }): void {
    if (this.#logged === why) return;
    this.#logged = why;
    if (kind === "problem") this.#options.logger.error({ why }, "cannot become part of a cluster");
    else this.#options.logger.info({ why }, "waiting to become part of a cluster");
  }
}
