/** Brokers that form a cluster over a network in memory. Their processes can crash, and their disks can be lost. */
import { QuireError } from "../../../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import type { NodeId, ReplicaId } from "../../../../src/base/ids.ts";
import { silentLogger } from "../../../../src/base/ports.ts";
import {
  type ClusterMembership,
  decodeClusterMembership,
  type FoundingRecord,
} from "../../../../src/core/cluster/formation/cluster-membership.ts";
import { Formation } from "../../../../src/core/cluster/formation/formation.ts";
import type { FormationPeers, ProbeAnswer } from "../../../../src/core/cluster/formation/formation-types.ts";
import type { FoundingPeer } from "../../../../src/core/cluster/formation/peer-list.ts";
import { broker, node, seededRandom } from "../examples.ts";
import { ManualClock } from "../manual-clock.ts";

/** The process crashes before or after its next write of the membership. */
export type CrashPoint = "before save" | "after save" | undefined;

export class Founder {
  readonly net: Founders;
  readonly nodeId: NodeId;
  readonly address: string;
  incarnation: string;
  /** The newest that the broker's release supports. */
  featureLevel = NEWEST_FEATURE_LEVEL;
  disk: Buffer | undefined;
  wipes = 0;
  peers: readonly FoundingPeer[] = [];
  join: readonly string[] = [];
  crash: CrashPoint;
  formation: Formation | undefined;
  /** The result of `form` in this process. */
  outcome: ClusterMembership | Error | undefined;
  problems: string[] = [];
  #abort = new AbortController();
  #life = 0;

  constructor(net: Founders, id: number, address: string) {
    this.net = net;
    this.nodeId = node(id);
    this.address = address;
    this.incarnation = `disk-${id}-0`;
  }

  get membership(): ClusterMembership | undefined {
    return this.disk && decodeClusterMembership(this.disk);
  }

  async start(): Promise<void> {
    const life = ++this.#life;
    const dead = (): boolean => this.#life !== life;
    const { clock } = this.net;
    this.#abort = new AbortController();
    this.outcome = undefined;
    const formation = await Formation.open({
      self: broker(this.nodeId, this.incarnation),
      peers: this.peers,
      join: this.join,
      store: {
        load: async () => this.disk,
        save: (bytes) => this.#save(bytes, dead),
      },
      network: this.net.peersOf(dead),
      clock,
      random: seededRandom(this.nodeId + this.#life * 100 + this.wipes * 10_000),
      logger: { ...silentLogger, error: (fields) => this.problems.push((fields as { why: string }).why) },
    });
    this.formation = formation;
    formation.form(this.#abort.signal).then(
      (membership) => {
        if (!dead()) this.outcome = membership;
      },
      (error: unknown) => {
        if (!dead()) this.outcome = error as Error;
      },
    );
  }

  kill(): void {
    this.#life += 1;
    this.formation = undefined;
    this.#abort.abort();
  }

  wipe(): void {
    this.kill();
    this.disk = undefined;
    this.wipes += 1;
    this.incarnation = `disk-${this.nodeId}-${this.wipes}`;
  }

  async #save(bytes: Buffer, dead: () => boolean): Promise<void> {
    await Promise.resolve();
    if (dead()) await never();
    const crash = this.crash;
    this.crash = undefined;
    if (crash !== "before save") {
      if (this.disk !== undefined && this.disk.length > 0)
        this.net.violations.push(`the membership of broker ${this.nodeId} was written twice`);
      this.disk = bytes;
    }
    if (crash === undefined) return;
    this.kill();
    await never();
  }
}

const never = (): Promise<never> => new Promise(() => undefined);

export class Founders {
  readonly clock = new ManualClock();
  readonly all = new Map<string, Founder>();
  readonly cut = new Set<string>();
  readonly violations: string[] = [];
  /** The incarnations of removed brokers. */
  readonly removed = new Set<string>();
  readonly #registered = new Map<string, ReplicaId>();

  constructor(...ids: number[]) {
    const peers = ids.map((id): FoundingPeer => ({ nodeId: node(id), peerAddress: `host${id}:9801` }));
    for (const id of ids) this.add(id).peers = peers;
  }

  add(id: number, address = `host${id}:9801`): Founder {
    const founder = new Founder(this, id, address);
    this.all.set(founder.address, founder);
    return founder;
  }

  at(id: number): Founder {
    const founder = this.all.get(`host${id}:9801`);
    if (founder === undefined) throw new Error(`no broker ${id}`);
    return founder;
  }

  async startAll(): Promise<void> {
    for (const founder of this.all.values()) if (founder.formation === undefined) await founder.start();
  }

  clusterIds(): Set<string | undefined> {
    return new Set([...this.all.values()].map((founder) => founder.membership?.founding.clusterId));
  }

  get formed(): boolean {
    return this.all.values().every((founder) => founder.outcome !== undefined && !(founder.outcome instanceof Error));
  }

  peersOf(dead: () => boolean): FormationPeers {
    const reach = async (address: string): Promise<{ formation: Formation; founder: Founder }> => {
      await Promise.resolve();
      const founder = this.all.get(address);
      if (dead() || founder?.formation === undefined || this.cut.has(address))
        throw new QuireError("BROKER_UNREACHABLE", `${address} does not answer`);
      return { formation: founder.formation, founder };
    };
    return {
      probe: async (address): Promise<ProbeAnswer> => {
        const { formation, founder } = await reach(address);
        return { ...formation.onProbe(), featureLevel: founder.featureLevel };
      },
      found: async (address, record) => (await reach(address)).formation.onFound(record),
      register: async (address, info) => {
        const { founder } = await reach(address);
        const founding = founder.membership?.founding;
        if (founding === undefined || !this.#hasController(founding))
          throw new QuireError("LEADER_UNKNOWN", "no controller");
        if (this.removed.has(info.incarnation)) throw new QuireError("BROKER_REMOVED", "removed");
        const metadataReplicaId = this.#registered.getOrInsertComputed(
          info.incarnation,
          () => (this.#registered.size + 101) as ReplicaId,
        );
        return { metadataReplicaId };
      },
    };
  }

  /** Whether a quorum of the founders is running with its original disks. */
  #hasController({ founders, w, clusterId }: FoundingRecord): boolean {
    const there = founders.filter(({ peerAddress, incarnation }) => {
      const founder = this.all.get(peerAddress);
      return founder?.formation?.membership?.founding.clusterId === clusterId && founder.incarnation === incarnation;
    });
    return there.length >= w;
  }
}
