import { MIB } from "../../../src/base/limits.js";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.js";
import type { DiskCopy } from "../disk/sim-disk.js";
import type { BrokerKeeper } from "./broker-keeper.js";
import type { ClusterSimulation } from "./cluster-simulation.js";
import type { FaultKind } from "./fault-kinds.js";
import type { SimBroker } from "./sim-broker.js";

export interface FaultContext {
  readonly simulation: ClusterSimulation;
  readonly random: RandomStream;
  readonly keeper: BrokerKeeper;
}

export const PARTITION_MS_MAX = 20_000;

/** Injects a fault. Returns false if it was not possible. */
type Action = () => unknown;

/** Returns the function that injects a fault of each kind, with random targets and durations. */
export function createFaultActions(context: FaultContext): Readonly<Record<FaultKind, Action>> {
  const targets = new Targets(context);
  return {
    ...processFaults(context, targets),
    ...networkFaults(context, targets),
    ...passingDiskFaults(context, targets),
    ...diskDamage(context, targets),
    ...operations(context),
  };
}

/** Chooses the brokers that faults affect. */
class Targets {
  readonly #context: FaultContext;

  constructor(context: FaultContext) {
    this.#context = context;
  }

  /** A random duration at the pace of the cluster. */
  durationMs(min: number, max: number): number {
    const { random, simulation } = this.#context;
    return random.between(min, max) * simulation.plan.pace;
  }

  running(): SimBroker[] {
    return this.#context.simulation.brokers.filter(({ isRunning }) => isRunning);
  }

  withRunning(inject: (broker: SimBroker) => void): boolean {
    return this.#with(this.running(), inject);
  }

  withAny(inject: (broker: SimBroker) => void): boolean {
    return this.#with(this.#context.simulation.brokers, inject);
  }

  /** Chooses a broker whose disk may be damaged: once the limit of the plan is reached, one with a damaged disk. */
  withDamagedDisk(inject: (broker: SimBroker) => void): boolean {
    const { simulation, keeper } = this.#context;
    const isLimitReached = keeper.damaged.size >= simulation.plan.damagedDisksMax;
    return this.#with(isLimitReached ? [...keeper.damaged] : simulation.brokers, (broker) => {
      keeper.damaged.add(broker);
      simulation.observer.diskDamaged(broker.machine);
      inject(broker);
    });
  }

  #with(brokers: readonly SimBroker[], inject: (broker: SimBroker) => void): boolean {
    const broker = this.#context.random.pick(brokers);
    if (broker !== undefined) inject(broker);
    return broker !== undefined;
  }
}

function processFaults({ simulation, random }: FaultContext, targets: Targets) {
  const { clients, world } = simulation;
  const pause = (broker: SimBroker, end: "resume" | "kill"): void => {
    const { process } = broker;
    if (process === undefined || process.isPaused) return;
    process.pause();
    world.after(targets.durationMs(50, 10_000), end, () => {
      if (end === "kill" && process.isAlive) broker.process?.die();
      else process.resume();
    });
  };
  return {
    kill: () => targets.withRunning((broker) => broker.process?.die()),
    "death during a call": () => targets.withRunning((broker) => broker.process?.dieAtEffect(1 + random.below(300))),
    "kill of all": () => targets.running().forEach((broker) => broker.process?.die()),
    "power loss": () => targets.withRunning((broker) => broker.machine.losePower()),
    "power loss of all": () => targets.running().forEach((broker) => broker.machine.losePower()),
    pause: () => targets.withRunning((broker) => pause(broker, "resume")),
    "pause and kill": () => targets.withRunning((broker) => pause(broker, "kill")),
    "graceful restart": () => targets.withRunning((broker) => broker.stop()),
    "clock rate": () => targets.withAny(({ machine }) => machine.setRate(random.between(0.7, 1.4))),
    "clock jump": () => targets.withAny(({ machine }) => machine.adjustWallClock(random.between(-60_000, 60_000))),
    "client crash": () => {
      const client = random.pick(clients);
      if (client === undefined) return false;
      client.crash();
      world.after(targets.durationMs(10, 5_000), "client restart", () => client.start());
      return true;
    },
  };
}

function networkFaults({ simulation, random }: FaultContext, targets: Targets) {
  const { network, world, clients, brokers } = simulation;
  const { faults } = network;
  const brokerHosts = brokers.map(({ machine }) => machine.name);
  const allHosts = [...brokerHosts, ...clients.map(({ name }) => name)];
  const split = (names: readonly string[]): [string[], string[]] => {
    const [a, b]: [string[], string[]] = [[], []];
    for (const name of names) (random.oneIn(2) ? a : b).push(name);
    return [a, b];
  };
  const healLater = (): void =>
    void world.after(targets.durationMs(200, PARTITION_MS_MAX), "heal", () => faults.heal());
  const pair = (): [string, string] => [random.pick(allHosts) ?? "", random.pick(brokerHosts) ?? ""];
  return {
    partition: () => {
      faults.partition(...split(allHosts));
      healLater();
    },
    "one-way partition": () => {
      faults.oneWay(...split(allHosts));
      healLater();
    },
    ring: () => {
      faults.ring(brokerHosts);
      healLater();
    },
    "isolated broker": () => {
      const [, host] = pair();
      faults.isolate(
        host,
        allHosts.filter((name) => name !== host),
      );
      healLater();
    },
    "lost responses": () => {
      faults.loseResponses(brokerHosts, allHosts);
      healLater();
    },
    "extra latency": () => {
      const [a, b] = pair();
      faults.delay(a, b, targets.durationMs(1, 2_000));
      world.after(targets.durationMs(100, 10_000), "heal", () => faults.delay(a, b, 0));
    },
    "slow link": () => {
      const [a, b] = pair();
      faults.slow(a, b, random.between(1, 1_000));
      world.after(targets.durationMs(100, 10_000), "heal", () => faults.slow(a, b, 100_000));
    },
    "connection reset": () => faults.reset(...pair()),
    "message faults": () => {
      const rate = (): number => random.below(100);
      faults.messages({ drop: rate(), duplicate: rate(), reorder: rate(), replay: rate() });
      world.after(targets.durationMs(500, 10_000), "heal", () =>
        faults.messages({ drop: 0, duplicate: 0, reorder: 0, replay: 0 }),
      );
    },
  };
}

/** Faults of disks that pass without losing synced data. */
function passingDiskFaults({ simulation, random }: FaultContext, targets: Targets) {
  const { world } = simulation;
  return {
    "slow disk": () =>
      targets.withAny(({ disk }) => {
        disk.speed.slowness = random.between(2, 200);
        world.after(targets.durationMs(500, 10_000), "heal", () => {
          disk.speed.slowness = 1;
        });
      }),
    "full disk": () =>
      targets.withAny(({ disk }) => {
        disk.capacityBytes = disk.capacityBytes - disk.freeBytes + random.below(2 * MIB);
        world.after(targets.durationMs(500, 20_000), "heal", () => {
          disk.capacityBytes = Math.max(disk.capacityBytes, 64 * MIB);
        });
      }),
    "write error": () =>
      targets.withAny(({ disk }) =>
        disk.failNext({ operation: "write", code: "EIO", writtenBytes: random.below(1_000) }),
      ),
    "sync error": () => targets.withAny(({ disk }) => disk.failNext({ operation: "sync", code: "EIO" })),
    "read error": () => targets.withAny(({ disk }) => disk.failNext({ operation: "read", code: "EIO" })),
  };
}

function diskDamage({ simulation, random, keeper }: FaultContext, targets: Targets) {
  const copies = new Map<SimBroker, DiskCopy>();
  const isLog = (path: string): boolean => path.includes("/logs/");
  /** Kills every second broker, because most data is read only at the start and then comes from memory. */
  const mayKill = (broker: SimBroker): void => {
    if (random.oneIn(2)) broker.process?.die();
  };
  return {
    "bit rot": () =>
      targets.withDamagedDisk((broker) => {
        broker.disk.media.rot(isLog);
        mayKill(broker);
      }),
    "lost file": () => targets.withDamagedDisk(({ disk }) => disk.media.loseFile(isLog)),
    "unreadable file": () => targets.withDamagedDisk(({ disk }) => disk.media.makeUnreadable(isLog)),
    "database damage": () =>
      targets.withDamagedDisk((broker) => {
        broker.disk.damageDatabases();
        // Damage can end LevelDB at any time. During a start, that would end the broker.
        if (broker.running !== undefined && broker.running.notReady === undefined) broker.disk.endDatabaseProcesses();
        mayKill(broker);
      }),
    "cut file": () => targets.withDamagedDisk(({ disk }) => disk.media.cutFile(isLog)),
    "stale sector": () => targets.withDamagedDisk(({ disk }) => disk.media.makeStale(isLog)),
    "lost write": () => targets.withDamagedDisk(({ disk }) => disk.media.loseNextWrite()),
    "misdirected write": () => targets.withDamagedDisk(({ disk }) => disk.media.misdirectNextWrite()),
    "wiped disk": () => targets.withDamagedDisk((broker) => keeper.replaceDisk(broker)),
    /** Makes a copy of a disk and, the next time, restores it. */
    "old copy": () =>
      targets.withDamagedDisk((broker) => {
        const copy = copies.get(broker);
        if (copy === undefined) copies.set(broker, broker.disk.copy());
        else {
          broker.process?.die();
          simulation.observer.diskLost(broker.machine);
          broker.disk.restore(copy);
          copies.delete(broker);
        }
      }),
  };
}

function operations({ simulation }: FaultContext) {
  const { operator } = simulation;
  return {
    "leadership transfer": () => operator.transferLeadership(),
    trim: () => operator.trim(),
    "quorum change": () => operator.changeQuorum(),
    "more partitions": () => operator.addPartitions(),
    "short-lived topic": () => operator.createAndDeleteTopic(),
  };
}
