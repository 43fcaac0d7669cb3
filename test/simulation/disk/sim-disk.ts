import { assert } from "../../../src/base/assert.ts";
import { QuireError } from "../../../src/base/errors.ts";
import type { Database, Databases } from "../../../src/core/storage/database/database.ts";
import { openStoreIn } from "../../../src/core/storage/database/level-store.ts";
import type { Files } from "../../../src/core/storage/files.ts";
import type { OpenStore } from "../../../src/core/storage/replica-store.ts";
import { DiskImage, type Fault } from "../../../src/testing/disk/disk-image.ts";
import { type Call, type Done, type Operation, perform } from "../../../src/testing/disk/image-files.ts";
import type { Machine } from "../../../src/testing/kernel/machine.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import type { World } from "../kernel/world.ts";
import { DiskCalls } from "./disk-calls.ts";
import { DiskSpeed } from "./disk-speed.ts";
import { MediaFaults, type Where } from "./media-faults.ts";
import { DatabaseImage, databaseDamaged, SimDatabase } from "./sim-database.ts";
import { SimFiles } from "./sim-files.ts";

export interface SimDiskOptions {
  readonly world: World;
  /** The machine of the disk. The disk loses unsynced data when the machine loses power. */
  readonly machine: Machine;
  readonly capacityBytes: number;
  /** The unit that a power loss keeps or loses as a whole. Default: drawn at random. */
  readonly sectorBytes?: 512 | 4096;
}

/** A fault for the next call of a kind. */
export interface PlannedFault extends Fault {
  readonly operation: Operation;
  /** Limits the fault to some files. Default: any file. */
  readonly where?: Where;
}

/** The contents of a disk at one time. */
export interface DiskCopy {
  readonly image: DiskImage;
  readonly databases: ReadonlyMap<string, DatabaseImage>;
  /** The number of disks that the machine had before this one. */
  readonly wipes?: number;
}

const WRITES: ReadonlySet<Operation> = new Set<Operation>(["write", "sync", "sync-folder", "write-database"]);

/** The disk of a simulated machine: its files and databases, which outlive processes, and its faults. */
export class SimDisk {
  readonly speed: DiskSpeed;
  /** Decides the outcome of interrupted and failed calls. */
  readonly random: RandomStream;
  /** The number of faults that took effect, by kind. */
  readonly counts: Record<string, number> = {};
  /** Returns the fault of a call, if any. Faults planned with `failNext` come first. */
  fault: (operation: Operation, path: string) => Fault | undefined = () => undefined;
  readonly media: MediaFaults;
  readonly #world: World;
  readonly #machine: Machine;
  readonly #processRandom: RandomStream;
  #image: DiskImage;
  #databases = new Map<string, DatabaseImage>();
  #plannedFaults: PlannedFault[] = [];
  #failing: (Fault & { readonly untilMs: number }) | undefined;
  /** The last process that has tried to write since the disk began to hang or fail. */
  #blocked: SimProcess | undefined;

  constructor({ world, machine, capacityBytes, sectorBytes }: SimDiskOptions) {
    this.#world = world;
    this.#machine = machine;
    this.random = world.random(`disk ${machine.name}`);
    this.#processRandom = world.random(`disk ${machine.name} database processes`);
    this.speed = new DiskSpeed(world.random(`disk ${machine.name} speed`));
    const onFault = (kind: string, detail: string): void => this.#count(kind, detail);
    this.media = new MediaFaults({
      random: world.random(`disk ${machine.name} media`),
      image: () => this.#image,
      onFault,
    });
    this.#image = this.#inUse(
      new DiskImage({ capacityBytes, sectorBytes: sectorBytes ?? (this.random.oneIn(2) ? 512 : 4096) }),
    );
    machine.onPowerLoss(() => {
      this.#image = this.#inUse(this.#image.crash((bound) => this.random.below(bound)));
    });
  }

  /** The file and database ports for a process on the disk's machine. */
  portsOf(process: SimProcess): { readonly files: Files; readonly openStore: OpenStore } {
    assert(process.machine === this.#machine, "a process uses the disk of its own machine");
    const calls = new DiskCalls(process, this);
    return {
      files: new SimFiles(this.#image, process, calls),
      openStore: openStoreIn(this.#databasesOf(process, calls)),
    };
  }

  /** The paths of all files, sorted. */
  paths(): string[] {
    return this.#image.paths();
  }

  /** The contents of a file, as a process would read them. Empty if there is no such file. */
  content(path: string): Buffer {
    return this.#image.file(path)?.content() ?? Buffer.alloc(0);
  }

  /** These bytes of the file, or undefined if a power loss could lose any of them. */
  durableBytes(path: string, from: number, to: number): Buffer | undefined {
    const inode = this.#image.file(path);
    if (inode?.isDurable(from, to) !== true || !this.#image.isNamed(path)) return undefined;
    const bytes = Buffer.allocUnsafe(to - from);
    inode.read(bytes, from);
    return bytes;
  }

  /** The values of the keys with this prefix in one copy of a database, sorted by key. */
  databaseValues(folder: string, prefix: string): Buffer[] {
    const database = this.#databases.get(folder);
    return database?.isReadable ? database.entries(prefix).map(([, value]) => value) : [];
  }

  get freeBytes(): number {
    return this.#image.freeBytes;
  }

  get capacityBytes(): number {
    return this.#image.capacityBytes;
  }

  /** With a capacity below the used bytes, nothing is free. */
  set capacityBytes(bytes: number) {
    this.#image.capacityBytes = bytes;
  }

  /** Makes the next matching call fail, once. */
  failNext(fault: PlannedFault): void {
    this.#plannedFaults.push(fault);
  }

  /** Lets no call that begins in this time end before it is over. */
  hang(forMs: number): void {
    if (!this.isBlocking) this.#blocked = undefined;
    this.speed.hungUntilMs = Math.max(this.speed.hungUntilMs, this.#world.nowMs + forMs);
  }

  /** Makes all writes and syncs fail for this time. */
  failWrites(code: Fault["code"], forMs: number): void {
    if (!this.isBlocking) this.#blocked = undefined;
    this.#failing = { code, untilMs: this.#world.nowMs + forMs };
  }

  /** Whether the time of `hang` or `failWrites` lasts. */
  get isBlocking(): boolean {
    return this.#world.nowMs < Math.max(this.speed.hungUntilMs, this.#failing?.untilMs ?? 0);
  }

  /** Whether the disk hangs or fails, and the process has tried to write meanwhile. */
  hasBlocked(process: SimProcess): boolean {
    return this.isBlocking && this.#blocked === process;
  }

  noteCall(process: SimProcess, operation: Operation): void {
    if (WRITES.has(operation)) this.#blocked = process;
  }

  /** Ends all faults that have not taken effect. Damage stays. */
  heal(): void {
    this.#plannedFaults = [];
    this.fault = () => undefined;
    this.speed.slowness = 1;
    this.speed.hungUntilMs = 0;
    this.#failing = undefined;
    this.media.heal();
  }

  /**
   * Damages one of the two copies of each database, but never the second copy before the first was repaired. Skips
   * databases whose copies differ because a batch is being written.
   */
  damageDatabases(): void {
    for (const [path, first] of this.#databases) {
      const second = this.#databases.get(`${path}-copy`);
      if (second === undefined) continue;
      if (first.isEqualTo(second)) for (const copy of [first, second]) copy.isDamaged = false;
      const isIdle = first.isDamaged || second.isDamaged || first.isEqualTo(second);
      const copy = first.isDamaged || (!second.isDamaged && this.random.oneIn(2)) ? first : second;
      if (isIdle)
        this.#count(
          "database-damage",
          `${copy === first ? "first" : "second"} copy of ${path}: ${copy.damage(this.random)}`,
        );
    }
  }

  /** Damages both copies of each database, each in its own way. */
  damageBothDatabases(): void {
    for (const [path, database] of this.#databases)
      this.#count("database-damage", `${path}: ${database.damage(this.random)}`);
  }

  /** Kills the child processes of the open databases for which `isChosen` is true, unless the other copy is damaged. */
  endDatabaseProcesses(isChosen: Where = () => this.#processRandom.oneIn(2)): void {
    for (const [path, database] of this.#databases) {
      if (database.holder?.isAlive !== true || !isChosen(path)) continue;
      const other = this.#databases.get(path.endsWith("-copy") ? path.slice(0, -"-copy".length) : `${path}-copy`);
      if (other?.isDamaged === true) continue;
      this.#count("database-process-ended", path);
      database.endProcess?.();
    }
  }

  isLocked(database: string): boolean {
    return this.#databases.get(database)?.holder?.isAlive === true;
  }

  /** Replaces the disk with an empty one. No process may run on the machine. */
  wipe(): void {
    this.#count("wipe", "replaced with an empty disk");
    this.#put({ image: new DiskImage(this.#image), databases: new Map() });
  }

  copy(): DiskCopy {
    return {
      wipes: this.counts["wipe"] ?? 0,
      image: this.#image.clone(),
      databases: new Map([...this.#databases].map(([path, database]) => [path, database.clone()])),
    };
  }

  wasWipedSince({ wipes }: DiskCopy): boolean {
    return wipes !== (this.counts["wipe"] ?? 0);
  }

  read(path: string): Buffer {
    const inode = this.#image.existingFile(path);
    const bytes = Buffer.alloc(inode.length);
    inode.read(bytes, 0);
    return bytes;
  }

  /** Removes a folder, as an operator does. */
  removeFolder(path: string): void {
    this.#image.removeFolder(path);
  }

  /** Restores the contents from a copy. No process may run on the machine. */
  restore({ image, databases }: DiskCopy): void {
    this.#count("old-copy", "restored from an old copy");
    this.#put({
      image: image.clone(),
      databases: new Map([...databases].map(([path, database]) => [path, database.clone()])),
    });
  }

  /** Carries out a call, with its fault if it has one, and returns the function that answers it. */
  answerTo<T>(call: Call<T>, done: Done<T>): () => void {
    const fault = this.#faultOf(call);
    try {
      const value = perform(call, fault);
      return () => done(null, value);
    } catch (error) {
      if (fault === undefined && (error as { code?: unknown }).code === "ENOSPC") this.#count("full", call.path);
      return () => done(error as Error);
    }
  }

  #put({ image, databases }: DiskCopy): void {
    assert(this.#machine.processes.length === 0, "a disk can be replaced only while no process runs on its machine");
    this.#image = this.#inUse(image);
    this.#databases = new Map(databases);
  }

  #inUse(image: DiskImage): DiskImage {
    image.misplaceSectors = (inode, layer) => this.media.writeFault(inode, layer);
    image.isWrittenAnyway = () => this.random.oneIn(2);
    return image;
  }

  #faultOf({ operation, path }: { operation: Operation; path: string }): Fault | undefined {
    if (operation === "write-database" && this.#image.freeBytes === 0) {
      this.#count("full", path);
      return { code: "ENOSPC" };
    }
    const at = this.#plannedFaults.findIndex(
      (planned) => planned.operation === operation && (planned.where?.(path) ?? true),
    );
    const [planned] = at < 0 ? [] : this.#plannedFaults.splice(at, 1);
    const isFailing = WRITES.has(operation) && this.#world.nowMs < (this.#failing?.untilMs ?? 0);
    const fault = planned ?? (isFailing ? this.#failing : this.fault(operation, path));
    if (fault !== undefined) this.#count(`${operation}-${fault.code}`, path);
    return fault;
  }

  #databasesOf(process: SimProcess, calls: DiskCalls): Databases {
    const call = <T>(operation: Operation, path: string, effect: () => T): Promise<T> =>
      new Promise((resolve, reject) =>
        calls.carryOut({ operation, path, bytes: 0, effect }, (error, value) =>
          error === null ? resolve(value as T) : reject(error),
        ),
      );
    return {
      openings: (folder) => call("read-database", folder, () => this.#databases.get(folder)?.openings ?? 0),
      open: (folder) =>
        call("open-database", folder, (): Database => {
          const image = this.#databases.get(folder) ?? new DatabaseImage();
          if (image.holder?.isAlive)
            throw new QuireError(
              "DATA_FOLDER_IN_USE",
              `the database in ${folder} is open in another process; stop that process first`,
            );
          if (!image.isOpenable) throw databaseDamaged("a file is missing");
          image.holder = process;
          image.openings += 1;
          this.#databases.set(folder, image);
          return new SimDatabase({ image, path: folder, calls, random: this.random });
        }),
      remove: (folder) => call("remove", folder, () => void this.#databases.delete(folder)),
    };
  }

  #count(kind: string, detail: string): void {
    this.counts[kind] = (this.counts[kind] ?? 0) + 1;
    this.#world.note(this.#machine.name, `disk fault ${kind}: ${detail}`);
  }
}
