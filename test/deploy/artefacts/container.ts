import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, chmodSync, chownSync, existsSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Readable } from "node:stream";
import type { Image } from "./image.ts";
import type { Host, Network } from "./network.ts";
import { attempt, type Result, run } from "./tools.ts";

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
}

export interface ContainerOptions {
  readonly image: Image;
  readonly network: Network;
  readonly host: Host;
  /** Default: those of the image. */
  readonly command?: readonly string[];
  readonly user?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly mounts: readonly Mount[];
  readonly logFile: string;
}

const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

/** A program as the first process of its own namespaces, with the image as its root, which is read-only. */
export class Container {
  /** The exit code, or the name of a signal. */
  readonly exited: Promise<number | string>;
  output = "";
  readonly #options: ContainerOptions;
  readonly #pid: Promise<number>;
  #hasExited = false;

  constructor(options: ContainerOptions) {
    this.#options = options;
    const { image, host, command = [...image.entrypoint, ...image.cmd], logFile } = options;
    const namespaces = ["nsenter", `--net=${host.namespace}`, "unshare", "--mount", "--pid", "--fork"];
    const start = ["chroot", `--userspec=${this.#user}`, "--groups=", image.root, ...this.#withEnvironment(command)];
    // Until /proc is mounted again, it shows the id that the process has outside.
    const script = [
      "read pid rest < /proc/self/stat",
      'echo "$pid" >&3',
      "exec 3>&-",
      ...mountCommands(options),
      'exec "$@"',
    ].join("\n");
    const child = spawn("env", [...namespaces, "sh", "-ec", script, "container", ...start], {
      stdio: ["ignore", "pipe", "pipe", "pipe"],
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding("utf8").on("data", (chunk: string) => {
        this.output += chunk;
        appendFileSync(logFile, chunk);
      });
    }
    this.#pid = once(child.stdio[3] as Readable, "data").then(([line]) => Number(String(line)));
    this.exited = once(child, "close").then(([code, signal]) => {
      this.#hasExited = true;
      return code ?? signal;
    });
  }

  get hasExited(): boolean {
    return this.#hasExited;
  }

  /** Runs a further program in the container, like `docker exec`. */
  async exec(command: readonly string[], input = ""): Promise<Result> {
    const [uid, gid] = this.#user.split(":");
    const enter = [
      "nsenter",
      `--target=${await this.#pid}`,
      "--mount",
      "--net",
      "--pid",
      "--root",
      "--wd",
      `--setuid=${uid}`,
      `--setgid=${gid}`,
    ];
    return await attempt([...enter, ...this.#withEnvironment(command)], { input });
  }

  async signal(signal: NodeJS.Signals): Promise<void> {
    const pid = await this.#pid;
    if (!this.#hasExited && existsSync(`/proc/${pid}`)) process.kill(pid, signal);
  }

  /** Sends SIGTERM, and SIGKILL after `graceMs`. */
  async stop(graceMs = 30_000): Promise<number | string> {
    await this.signal("SIGTERM");
    const timer = setTimeout(() => void this.signal("SIGKILL"), graceMs);
    return await this.exited.finally(() => clearTimeout(timer));
  }

  get #user(): string {
    return this.#options.user ?? this.#options.image.user;
  }

  #withEnvironment(command: readonly string[]): string[] {
    const { image, env } = this.#options;
    return [
      "/usr/bin/env",
      "-i",
      ...Object.entries({ ...image.env, ...env }).map(([name, value]) => `${name}=${value}`),
      ...command,
    ];
  }
}

/** Also makes the places of the mounts in the image. */
function mountCommands({ image, network, mounts }: ContainerOptions): string[] {
  const all: Mount[] = [
    ...image.borrowed.map((path) => ({ source: path, target: path, isReadOnly: true })),
    ...["/dev/null", "/dev/urandom"].map((path) => ({ source: path, target: path, isReadOnly: false })),
    ...Object.entries(network.etc).map(([target, source]) => ({ source, target, isReadOnly: true })),
    ...mounts,
  ];
  mkdirSync(join(image.root, "proc"), { recursive: true });
  const binds = all.map(({ source, target, isReadOnly }) => {
    const place = join(image.root, target);
    mkdirSync(statSync(source).isDirectory() ? place : dirname(place), { recursive: true });
    if (!existsSync(place)) writeFileSync(place, "");
    return `mount --bind ${isReadOnly ? "-o ro " : ""}${quoted(source)} ${quoted(place)}`;
  });
  return [
    `mount --bind -o ro ${quoted(image.root)} ${quoted(image.root)}`,
    ...binds,
    `mount -t proc proc ${quoted(join(image.root, "proc"))}`,
  ];
}

/** Makes a file system of its own that belongs to root, like a new disk. */
export async function createDisk(folder: string): Promise<string> {
  mkdirSync(folder, { recursive: true });
  await run(["mount", "-t", "tmpfs", "-o", "size=2g,mode=755", "disk", folder]);
  return folder;
}

/** Makes a disk that has the owner and mode of its place in the image, like a named volume of Docker. */
export async function createVolume(folder: string, image: Image, target: string): Promise<Mount> {
  const source = await createDisk(folder);
  const { uid, gid, mode } = statSync(join(image.root, target));
  chownSync(source, uid, gid);
  chmodSync(source, mode);
  return { source, target, isReadOnly: false };
}
