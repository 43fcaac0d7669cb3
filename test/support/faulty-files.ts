import { DiskImage, type Fault } from "../../src/testing/disk/disk-image.ts";
import { type Call, type Done, ImageFiles, type Operation, perform } from "../../src/testing/disk/image-files.ts";
import type { Below } from "../../src/testing/disk/inode.ts";

export type { Fault } from "../../src/testing/disk/disk-image.ts";
export type { Operation } from "../../src/testing/disk/image-files.ts";

const BOOT_ID = "/proc/sys/kernel/random/boot_id";

/**
 * A disk in memory for one process. A call takes effect at once and is answered in the next turn of the event loop.
 * `crash` and `restart` return the disk as the next process finds it.
 */
export class FaultyFiles extends ImageFiles {
  protected readonly image: DiskImage;
  /** The number of calls so far. */
  calls = 0;
  /** Bytes read from open files. */
  bytesRead = 0;
  /** After this many calls the process is dead: further calls have no effect and no answer. */
  diesAfter = Number.POSITIVE_INFINITY;
  /** Returns the fault that a call meets, if any. */
  fault: (operation: Operation, path: string) => Fault | undefined = () => undefined;
  /** Whether a call never has an effect or an answer, as on a disk that hangs. */
  hangs: (operation: Operation, path: string) => boolean = () => false;
  /** The id of the machine's boot. Without an id, a log with `flush: interval` takes every crash for a power cut. */
  bootId: string | undefined;

  /** @param image by default a new disk with the folders that a broker creates when it starts */
  constructor(image?: DiskImage) {
    super();
    this.image = image ?? new DiskImage({ sectorBytes: 512, capacityBytes: 1e12 });
    if (image === undefined) this.image.makeLastingFolder("/data/logs");
  }

  set free(bytes: number) {
    this.image.capacityBytes += bytes - this.image.freeBytes;
  }

  override readAll(path: string): Promise<Buffer | undefined> {
    return path === BOOT_ID && this.bootId !== undefined
      ? Promise.resolve(Buffer.from(this.bootId))
      : super.readAll(path);
  }

  /** Returns the disk after a power cut. */
  crash(below: Below): FaultyFiles {
    return new FaultyFiles(this.image.crash(below));
  }

  /** Returns the disk as the next process finds it after the death of this one. */
  restart(): FaultyFiles {
    return new FaultyFiles(this.image.fork());
  }

  /** The paths of all files that the process sees. */
  paths(): string[] {
    return this.image.paths();
  }

  /** Damages the bytes of a file, in memory and on the platter. */
  damage(path: string, change: (bytes: Buffer) => Buffer): void {
    this.image.damage(path, change);
  }

  /** Loses a file, in memory and on the platter. */
  lose(path: string): void {
    this.image.lose(path);
  }

  protected carryOut<T>(call: Call<T>, done: Done<T>): void {
    this.calls += 1;
    if (this.calls > this.diesAfter || this.hangs(call.operation, call.path)) return;
    if (call.operation === "read") this.bytesRead += call.bytes;
    const answer = this.#answerTo(call, done);
    setImmediate(() => {
      if (this.calls <= this.diesAfter) answer();
    });
  }

  #answerTo<T>(call: Call<T>, done: Done<T>): () => void {
    try {
      const value = perform(call, this.fault(call.operation, call.path));
      return () => done(null, value);
    } catch (error) {
      return () => done(error as Error);
    }
  }
}
