import type { DiskImage } from "../../../src/testing/disk/disk-image.ts";
import { type Call, type Done, ImageFiles } from "../../../src/testing/disk/image-files.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import type { DiskCalls } from "./disk-calls.ts";

const BOOT_ID = "/proc/sys/kernel/random/boot_id";

/** The files of a simulated machine, as one of its processes uses them. */
export class SimFiles extends ImageFiles {
  protected readonly image: DiskImage;
  readonly #process: SimProcess;
  readonly #calls: DiskCalls;

  constructor(image: DiskImage, process: SimProcess, calls: DiskCalls) {
    super();
    this.image = image;
    this.#process = process;
    this.#calls = calls;
  }

  /** Reads a file, or the boot id of the machine. */
  override async readAll(path: string): Promise<Buffer | undefined> {
    return path === BOOT_ID ? Buffer.from(`${this.#process.machine.bootId}\n`) : super.readAll(path);
  }

  protected carryOut<T>(call: Call<T>, done: Done<T>): void {
    this.#calls.carryOut(call, done);
  }
}
