import { QuireError } from "../../../src/base/errors.ts";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import type { Machine } from "../../../src/testing/kernel/machine.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { BrokerKeeper } from "./broker-keeper.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import type { FaultKind } from "./fault-kinds.ts";
import { besideOf, machinesOf, racksOf } from "./machines.ts";
import { isWitnessed, type Snapshot, snapshotOf } from "./rollbacks.ts";
import type { SimBroker } from "./sim-broker.ts";

export interface FaultContext {
  readonly simulation: ClusterSimulation;
  readonly random: RandomStream;
  readonly keeper: BrokerKeeper;
}

export const PARTITION_MS_MAX = 20_000;
/** An operator restarts a broker with two damaged databases after this time at the latest. */
const NOTICED_MS_MAX = 1_000;

const isLog = (path: string): boolean => path.includes("/logs/");
const isJournal = (path: string): boolean => path.includes("/journal/");

/** Injects a fault. Returns false if it was not possible. */
type Action = () => unknown;

/** Returns the function that injects a fault of each kind, with random targets and durations. */
export function createFaultActions(context: FaultContext): Readonly<Record<FaultKind, Action>> {
  const targets = new Targets(context);
  return {
    ...processFaults(context, targets),
    ...networkFaults(context, targets),
    ...passingDiskFaults(context, targets),
    ...domainFaults(context, targets),
    ...diskDamage(context, targets),
    ...deceptions(context, targets),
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

  /** Kills a broker, and starts it within a second, so that it meets its damage while the other faults go on. */
  restart(broker: SimBroker): void {
    broker.process?.die();
    this.#context.simulation.world.after(this.durationMs(1, 1_000), "start broker", () => broker.start());
  }

  /** Changes the clocks of all brokers of one machine by the same value. */
  withClocks(draw: () => number, change: (machine: Machine, value: number) => void): boolean {
    return this.withAny((broker) => {
      const value = draw();
      for (const { machine } of besideOf(broker, this.#context.simulation.brokers)) change(machine, value);
    });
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
    "clock rate": () =>
      targets.withClocks(
        () => random.between(0.7, 1.4),
        (machine, rate) => machine.setRate(rate),
      ),
    "clock jump": () =>
      targets.withClocks(
        () => random.between(-60_000, 60_000),
        (machine, byMs) => machine.adjustWallClock(byMs),
      ),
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

/** Faults of all brokers of a machine or a rack at once. */
function domainFaults({ simulation, random }: FaultContext, targets: Targets) {
  const { world, network, brokers, clients } = simulation;
  const losePower = (domain: readonly SimBroker[]): void => domain.forEach(({ machine }) => machine.losePower());
  const pause = (domain: readonly SimBroker[]): void => {
    const processes = domain.flatMap(({ process }) => process ?? []);
    for (const process of processes) process.pause();
    world.after(targets.durationMs(50, 10_000), "resume", () => processes.forEach((process) => process.resume()));
  };
  /** Some clients are in the domain too. */
  const isolate = (domain: readonly SimBroker[]): void => {
    const inside = [...domain, ...clients.filter(() => random.oneIn(4))];
    const outside = [...brokers, ...clients].filter((each) => !inside.includes(each));
    network.faults.partition(
      inside.map(({ machine }) => machine.name),
      outside.map(({ machine }) => machine.name),
    );
    world.after(targets.durationMs(200, PARTITION_MS_MAX), "heal", () => network.faults.heal());
  };
  const machine = (): SimBroker[] => random.pick(machinesOf(brokers).filter(({ length }) => length > 1)) ?? [];
  const rack = (): SimBroker[] => random.pick(racksOf(brokers)) ?? [];
  return {
    "machine without power": () => losePower(machine()),
    "paused machine": () => pause(machine()),
    "isolated machine": () => isolate(machine()),
    "rack without power": () => losePower(rack()),
    "paused rack": () => pause(rack()),
    "isolated rack": () => isolate(rack()),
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
  const { observer, world } = simulation;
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
    "wiped disk": () => targets.withDamagedDisk((broker) => keeper.replaceDisk(broker)),
    // Rot seldom hits this log before a read, which makes the broker reopen its folder.
    "metadata damage": () =>
      targets.withDamagedDisk(({ process, replicas }) =>
        process?.deliver(() =>
          replicas
            ?.get(METADATA_REPLICA_SET)
            ?.fail(new QuireError("LOG_CORRUPT", "a log cannot be read: simulated"), { isLogDamaged: true }),
        ),
      ),
    "journal damage": () =>
      targets.withDamagedDisk((broker) => {
        broker.disk.media[random.pick(["rot", "rot", "loseFile", "makeUnreadable"] as const) ?? "rot"](isJournal);
        if (random.oneIn(2)) targets.restart(broker);
      }),
    "damage to both databases": () =>
      targets.withDamagedDisk((broker) => {
        const { machine, process } = broker;
        // The copy that looks intact may lack its last writes.
        const wentBack = (): void => observer.diskWentBack(machine, { isWitnessed: false });
        observer.databasesDamaged(machine);
        broker.disk.damageBothDatabases();
        wentBack();
        process?.onDeath(wentBack);
        world.after(
          targets.durationMs(0, NOTICED_MS_MAX),
          "restart",
          () => process?.isAlive && targets.restart(broker),
        );
      }),
  };
}

function deceptions({ simulation, random }: FaultContext, targets: Targets) {
  const { observer, brokers, tally } = simulation;
  const snapshots = new Map<SimBroker, Snapshot | undefined>();
  const isData = (path: string): boolean => isLog(path) || isJournal(path);
  /** `inject` returns the path of the file, if it knows one. A start is what reads most data, so some follow. */
  const deceive = (inject: (broker: SimBroker) => unknown) => (): boolean =>
    targets.withDamagedDisk((broker) => {
      const path = inject(broker);
      observer.diskDeceives(broker.machine, typeof path === "string" ? path : undefined);
      tally.protocol["deceptive fault"] = (tally.protocol["deceptive fault"] ?? 0) + 1;
      if (!random.oneIn(3)) return;
      // The page cache hides earlier lost writes.
      broker.disk.media.forgetCache();
      targets.restart(broker);
    });
  /** Makes a copy of a disk and, the next time, restores it, whether or not the other brokers can tell. */
  const copyOrRestore = (broker: SimBroker): void => {
    const snapshot = snapshots.get(broker);
    if (snapshot === undefined || broker.disk.wasWipedSince(snapshot.copy))
      return void snapshots.set(broker, snapshotOf(broker));
    snapshots.delete(broker);
    targets.restart(broker);
    // A broker that joins later is no witness.
    const hasWitnesses = simulation.plan.operations === undefined && isWitnessed(snapshot, brokers);
    observer.diskWentBack(broker.machine, { isWitnessed: hasWitnesses });
    broker.disk.restore(snapshot.copy);
    if (!hasWitnesses) tally.protocol["rollback without witnesses"] = 1;
  };
  return {
    "cut file": deceive(({ disk }) => disk.media.cutFile(isData)),
    "stale sector": deceive(({ disk }) => disk.media.makeStale(isData)),
    "lost write": deceive(({ disk }) => disk.media.loseNextWrite()),
    "misdirected write": deceive(({ disk }) => disk.media.misdirectNextWrite()),
    "old copy": deceive(copyOrRestore),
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
