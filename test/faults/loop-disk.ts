import { mkdir, rm, statfs, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runTool } from "./run-tool.ts";

const DISK_BYTES = 256 * 1024 * 1024;
const BALLAST = "ballast";

/** EXT4_IOC_SHUTDOWN is _IOR('X', 125, __u32); with the flag 2 (NOLOGFLUSH) not even the journal is flushed. */
const CUT_WITH: Readonly<Record<string, readonly string[]>> = {
  perl: [
    "-e",
    'for (@ARGV) { open(my $d, "<", $_) or die $!; my $flag = pack("L", 2); ioctl($d, 0x8004587D, $flag) or die $! }',
  ],
  python3: [
    "-c",
    'import fcntl, os, struct, sys\nfor d in sys.argv[1:]: fcntl.ioctl(os.open(d, os.O_RDONLY), 0x8004587D, struct.pack("I", 2))',
  ],
};

/** Returns the program that can cut the power of a disk on this machine, if there is one. */
export async function findPowerCutter(disk: LoopDisk): Promise<string | undefined> {
  for (const program of Object.keys(CUT_WITH)) {
    const cut = await cutPower(program, [disk]).then(
      () => true,
      () => false,
    );
    if (cut) return program;
  }
  return undefined;
}

/**
 * Cuts the power of several disks at once: unsynced data is lost, and all writes fail until the disks are mounted
 * again.
 */
export async function cutPower(program: string, disks: readonly LoopDisk[]): Promise<void> {
  await runTool(program, [...(CUT_WITH[program] ?? []), ...disks.map((disk) => disk.folder)]);
}

/** A disk with an ext4 file system: an image file that is mounted through a loop device. */
export class LoopDisk {
  /** The mount point. */
  readonly folder: string;
  readonly #image: string;

  /** Creates nothing before `format`. */
  constructor(parent: string, name: string) {
    this.folder = join(parent, name);
    this.#image = `${this.folder}.ext4`;
  }

  /** Creates an empty file system. The disk must not be mounted. */
  async format(): Promise<void> {
    await rm(this.#image, { force: true });
    await writeFile(this.#image, "");
    await truncate(this.#image, DISK_BYTES);
    // No blocks are reserved for root, because the brokers run as root and should get ENOSPC.
    await runTool("mkfs.ext4", ["-q", "-F", "-m", "0", this.#image]);
  }

  async mount(): Promise<void> {
    await mkdir(this.folder, { recursive: true });
    await runTool("mount", ["-o", "loop", this.#image, this.folder]);
  }

  async unmount(): Promise<void> {
    await runTool("umount", [this.folder]);
  }

  /**
   * Checks the file system like a machine that starts: replays its journal and repairs small errors. @throws Error if
   * there are other errors
   */
  async check(): Promise<void> {
    await runTool("fsck.ext4", ["-p", this.#image]);
  }

  async freeBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(this.folder);
    return bavail * bsize;
  }

  /** Fills the disk until only this much is free. */
  async fillUpTo(freeBytes: number): Promise<void> {
    const length = (await this.freeBytes()) - freeBytes;
    if (length > 0)
      await runTool("fallocate", ["-l", String(length), join(this.folder, BALLAST)]).catch(() => undefined);
    if (freeBytes > 0) return;
    // Fills the rest, because the estimate does not include the file system's own blocks.
    await runTool("dd", ["if=/dev/zero", `of=${join(this.folder, `${BALLAST}-rest`)}`, "bs=1024", "status=none"]).catch(
      () => undefined,
    );
  }

  async freeUp(): Promise<void> {
    await rm(join(this.folder, BALLAST), { force: true });
    await rm(join(this.folder, `${BALLAST}-rest`), { force: true });
  }
}

/**
 * Creates, mounts and unmounts a disk. Returns the program that can cut its power, if any, or why disks are not
 * possible here.
 */
export async function tryDisks(folder: string): Promise<{ readonly powerCutter: string | undefined } | string> {
  const disk = new LoopDisk(folder, "disk-probe");
  try {
    await disk.format();
    await disk.mount();
    const powerCutter = await findPowerCutter(disk);
    await disk.unmount();
    return { powerCutter };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
