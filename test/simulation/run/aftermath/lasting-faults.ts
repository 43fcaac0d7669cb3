import { MIB } from "../../../../src/base/limits.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Link } from "../../../../src/testing/network/link.ts";
import type { BrokenLink } from "../broken-link.ts";
import type { ClusterSimulation } from "../cluster-simulation.ts";
import { hasQuorum, lacksSoundQuorum } from "../cluster-state.ts";
import type { FaultInjector } from "../fault-injector.ts";
import { besideOf, machinesOf, racksOf } from "../machines.ts";
import type { SimBroker } from "../sim-broker.ts";

/** What the brokers outside the core stay. */
export const LASTING_FAULTS = [
  "dead",
  "without power",
  "paused",
  "cut off",
  "unable to send",
  "unable to receive",
  "behind a firewall",
  "on a flapping link",
  "on a hung disk",
  "on a full disk",
  "on a failing disk",
] as const;
export type LastingFault = (typeof LASTING_FAULTS)[number];

const FOR_EVER_MS = 86_400_000;
const RENEW_MS = 100;
const FLAP_MS = { min: 50, max: 3_000 };
/** A core has this time to end the doubts that it can end. */
const DOUBT_MS = 8_000;

interface LastingFaultsParts {
  readonly faults: FaultInjector;
  readonly brokenLink: BrokenLink;
}

/**
 * Heals only a core of brokers that has a quorum of every replica set, and gives all others a fault that lasts. Faults
 * that end would also end a livelock, and so hide it. The idea is that of the liveness mode in TigerBeetle's simulator
 * (src/vopr.zig).
 */
export class LastingFaults {
  readonly #simulation: ClusterSimulation;
  readonly #parts: LastingFaultsParts;
  readonly #random: RandomStream;
  #outside: readonly SimBroker[] = [];
  readonly #repairs: (() => void)[] = [];
  /** The last time at which the core had a quorum of every replica set. */
  #ableMs: number;

  constructor(simulation: ClusterSimulation, parts: LastingFaultsParts) {
    this.#simulation = simulation;
    this.#parts = parts;
    this.#random = simulation.world.random("lasting faults");
    this.#ableMs = simulation.world.nowMs;
  }

  get isOn(): boolean {
    return this.#outside.length > 0;
  }

  /** Call this right after the end of the other faults. */
  start(): void {
    const { world, plan } = this.#simulation;
    if (plan.mix?.has("lasting faults") !== true) return;
    this.#outside = this.#chooseOutside();
    if (!this.isOn) return;
    // The brokers of the core must reach each other.
    this.#parts.brokenLink.mend();
    const fault = this.#random.pick(LASTING_FAULTS) as LastingFault;
    for (const broker of this.#outside) {
      world.note(broker.machine.name, `stays ${fault}`);
      broker.lastingFault = fault;
      this.#inject(broker, fault);
    }
  }

  /**
   * Whether the core cannot serve, because a voter that it needs has lost its disk or is in doubt (safety rules 7, 10
   * and 13). A broken link counts as the loss of the end that is missed less.
   */
  lacksQuorum(): boolean {
    const { world, brokers, damagedBrokers } = this.#simulation;
    const absences = this.isOn ? [this.#outside] : this.#parts.brokenLink.ends.map((end) => [end]);
    const coreWithout = (absent: readonly SimBroker[]): SimBroker[] => brokers.filter((one) => !absent.includes(one));
    const hasQuorums = !absences.every((absent) => lacksSoundQuorum(coreWithout(absent), damagedBrokers));
    if (hasQuorums && !this.#lacksTimeAtLink()) this.#ableMs = world.nowMs;
    return world.nowMs - this.#ableMs > DOUBT_MS;
  }

  /** An end of a broken link that has just started may see only two clocks. If one is wrong, its delays must wait. */
  #lacksTimeAtLink(): boolean {
    const lacksTime = ({ routing }: SimBroker): boolean => routing?.time.now().earliestMs === 0;
    return this.#simulation.plan.wrongClock !== undefined && this.#parts.brokenLink.ends.some(lacksTime);
  }

  /** @param hasServed false if the faults end early, because the core lacks a quorum */
  end({ hasServed }: { readonly hasServed: boolean }): void {
    const { world, tally } = this.#simulation;
    const fault = this.#outside[0]?.lastingFault;
    world.note("faults", hasServed ? "the lasting faults end" : "the lasting faults end early: the core is in doubt");
    if (!hasServed) tally.protocol["cores in doubt"] = 1;
    else if (fault !== undefined) Object.assign(tally.protocol, { "cores that served": 1, [`stays ${fault}`]: 1 });
    for (const broker of this.#outside) broker.lastingFault = undefined;
    for (const repair of this.#repairs.splice(0)) repair();
    for (const broker of this.#outside) this.#parts.faults.keeper.startSoon(broker);
    this.#outside = [];
  }

  /** Takes racks, machines and single brokers in a random order, as long as the rest has all quorums and the time. */
  #chooseOutside(): SimBroker[] {
    const { brokers, observer, damagedBrokers } = this.#simulation;
    const members = brokers.filter(({ isOff }) => !isOff);
    const groups = [...racksOf(members), ...machinesOf(members), ...members.map((broker) => [broker])];
    // A core that needs a damaged broker often cannot serve, and then shows nothing.
    const isDamaged = (group: readonly SimBroker[]): boolean => group.some((broker) => damagedBrokers.has(broker));
    const ranked = groups.map((group) => ({ group, rank: this.#random.fraction() - (isDamaged(group) ? 0.5 : 0) }));
    let core = members;
    for (const { group } of ranked.sort((a, b) => a.rank - b.rank)) {
      const rest = core.filter((broker) => !group.includes(broker));
      const isInRest = ({ nodeId }: { readonly nodeId: number }): boolean => rest.some((one) => one.nodeId === nodeId);
      const hasQuorums = observer.configurations().every((configuration) => hasQuorum(configuration, isInRest));
      if (hasQuorums && this.#knowsTime(rest, members)) core = rest;
    }
    return members.filter((broker) => !core.includes(broker));
  }

  /** Delays and retries wait while most machines are away or have a wrong clock. */
  #knowsTime(core: readonly SimBroker[], members: readonly SimBroker[]): boolean {
    const { brokers, plan } = this.#simulation;
    const wrong = plan.wrongClock && brokers[plan.wrongClock.broker];
    const right = machinesOf(core).filter((machine) => wrong === undefined || !besideOf(wrong, machine).length);
    return 2 * right.length > machinesOf(members).length;
  }

  #inject(broker: SimBroker, fault: LastingFault): void {
    const { disk, machine } = broker;
    const { from, to } = this.#linksOf(broker);
    switch (fault) {
      case "dead":
        return broker.process?.die();
      case "without power":
        return machine.losePower();
      case "paused":
        this.#repairs.push(() => broker.process?.resume());
        return this.#renew(broker, () => broker.process?.pause());
      case "cut off":
        return this.#break([...from, ...to], "all");
      case "unable to send":
        return this.#break(from, "all");
      case "unable to receive":
        return this.#break(to, "all");
      case "behind a firewall": {
        const [blocked, answering] = this.#random.oneIn(2) ? [from, to] : [to, from];
        this.#break(blocked, "requests");
        return this.#break(answering, "responses");
      }
      case "on a flapping link":
        this.#break([...from, ...to], "all");
        return this.#flap(broker, [...from, ...to]);
      case "on a hung disk":
        // The calls that have begun never end, so the repair includes a restart.
        this.#repairs.push(() => {
          broker.process?.die();
          disk.speed.reset();
        });
        return disk.hang(FOR_EVER_MS);
      case "on a full disk": {
        const { capacityBytes } = disk;
        const freeBytes = this.#random.pick([0, MIB / 2]) ?? 0;
        this.#repairs.push(() => (disk.capacityBytes = capacityBytes));
        return this.#renew(broker, () => (disk.capacityBytes += freeBytes - disk.freeBytes));
      }
      case "on a failing disk":
        this.#repairs.push(() => disk.heal());
        return disk.failWrites("EIO", FOR_EVER_MS);
    }
  }

  /** The links from a broker to the core, and back. Clients still reach the broker. */
  #linksOf({ machine }: SimBroker): Record<"from" | "to", Link[]> {
    const { network, brokers } = this.#simulation;
    const core = brokers.filter((broker) => !this.#outside.includes(broker)).map((broker) => broker.machine.name);
    return {
      from: core.map((host) => network.link(machine.name, host)),
      to: core.map((host) => network.link(host, machine.name)),
    };
  }

  #break(links: readonly Link[], what: Link["broken"]): void {
    for (const link of links) link.broken = what;
    this.#repairs.push(() => links.forEach((link) => link.mend()));
  }

  #flap(broker: SimBroker, links: readonly Link[]): void {
    this.#simulation.world.after(this.#random.between(FLAP_MS.min, FLAP_MS.max), "flap", () => {
      if (broker.lastingFault === undefined) return;
      for (const link of links)
        if (link.broken === "not") link.broken = "all";
        else link.mend();
      this.#flap(broker, links);
    });
  }

  /** Injects a fault again and again, because the timers of earlier faults may end it. */
  #renew(broker: SimBroker, inject: () => unknown): void {
    if (broker.lastingFault === undefined) return;
    inject();
    this.#simulation.world.after(RENEW_MS, "lasting fault", () => this.#renew(broker, inject));
  }
}
