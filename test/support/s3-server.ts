import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { S3mini } from "s3mini";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { until } from "./until.ts";

const KEYS = { accessKeyId: "quire-test", secretAccessKey: "a-secret-for-tests" };
const SEAWEED_PORTS = ["s3", "master", "volume", "filer"].flatMap((part) => [`${part}.port`, `${part}.port.grpc`]);

interface ServerKind {
  readonly program: string;
  readonly condaPackage: string;
  /** The number of ports. The first one serves S3. */
  readonly ports: number;
  readonly settings: NodeJS.ProcessEnv;
  argumentsOf(ports: readonly number[]): string[];
}

const KINDS = {
  minio: {
    program: "minio",
    condaPackage: "minio-server",
    ports: 1,
    // Without MINIO_UPDATE, the server would ask its makers for a newer release.
    settings: {
      MINIO_ROOT_USER: KEYS.accessKeyId,
      MINIO_ROOT_PASSWORD: KEYS.secretAccessKey,
      MINIO_UPDATE: "off",
      MINIO_CALLHOME_ENABLE: "off",
      MINIO_BROWSER: "off",
    },
    argumentsOf: ([port]) => ["server", "--quiet", "--address", `127.0.0.1:${port}`, "data"],
  },
  seaweedfs: {
    program: "weed",
    condaPackage: "seaweedfs",
    ports: SEAWEED_PORTS.length,
    settings: {
      AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: "true",
    },
    argumentsOf: (ports) => [
      ...[
        "server",
        "-s3",
        "-dir=.",
        "-ip=127.0.0.1",
        "-ip.bind=127.0.0.1",
        "-s3.port.iceberg=0",
        "-master.telemetry=false",
      ],
      // Without peers, the master does not wait for an election. A bucket and the filer's own log take up to seven
      // volumes each.
      ...["-master.peers=none", "-volume.max=100"],
      ...SEAWEED_PORTS.map((flag, at) => `-${flag}=${ports[at]}`),
    ],
  },
} satisfies Record<string, ServerKind>;

export type S3ServerName = keyof typeof KINDS;
export const S3_SERVERS = Object.keys(KINDS) as S3ServerName[];

/** Returns why a server cannot run here, or undefined. */
export function missingS3Server(name: S3ServerName): string | undefined {
  const { program, condaPackage } = KINDS[name];
  const isInstalled = (process.env["PATH"] ?? "")
    .split(path.delimiter)
    .some((folder) => fs.existsSync(path.join(folder, program)));
  return isInstalled ? undefined : `${program} is not installed (conda-forge: ${condaPackage})`;
}

/** The reason to skip a test, or false. */
export const withoutS3Server = missingS3Server("minio") ?? false;

/** An S3 server on the loopback interface, with the bucket `backups`. */
export class S3Server implements AsyncDisposable {
  readonly endpoint: string;
  /**
   * The variables with which the command line finds it. They replace every setting for S3 that the person who runs the
   * tests may have.
   */
  readonly environment: Readonly<Record<string, string>>;
  readonly #kind: ServerKind;
  readonly #ports: readonly number[];
  readonly #folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-s3-"));
  #process: ChildProcess | undefined;

  private constructor(kind: ServerKind, ports: readonly number[]) {
    this.endpoint = `http://127.0.0.1:${ports[0]}`;
    this.environment = {
      AWS_ENDPOINT_URL: this.endpoint,
      AWS_ENDPOINT_URL_S3: this.endpoint,
      AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
      AWS_SESSION_TOKEN: "",
      AWS_PROFILE: "",
      AWS_REGION: "us-east-1",
      AWS_EC2_METADATA_DISABLED: "true",
    };
    this.#kind = kind;
    this.#ports = ports;
  }

  static async start(name: S3ServerName = "minio"): Promise<S3Server> {
    const server = new S3Server(KINDS[name], await freePorts(KINDS[name].ports));
    try {
      await server.#run((bucket) => bucket.createBucket());
    } catch (thrown) {
      await server[Symbol.asyncDispose]();
      throw thrown;
    }
    return server;
  }

  async kill(): Promise<void> {
    if (this.#process?.kill("SIGKILL")) await once(this.#process, "exit");
  }

  /** Kills the server if it runs, and starts it with the same data and ports. */
  async restart(): Promise<void> {
    await this.kill();
    await this.#run((bucket) => bucket.bucketExists());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    fs.rmSync(this.#folder, { recursive: true, force: true });
    if (this.#kind !== KINDS.seaweedfs) return;
    // SeaweedFS creates a socket for most ports in /tmp, whatever TMPDIR says.
    const isOwn = (name: string): boolean => this.#ports.includes(Number(/^seaweedfs-.*-(\d+)\.sock$/.exec(name)?.[1]));
    for (const name of fs.readdirSync("/tmp").filter(isOwn)) fs.rmSync(path.join("/tmp", name), { force: true });
  }

  async #run(isReady: (bucket: S3mini) => Promise<boolean>): Promise<void> {
    const { program, settings, argumentsOf } = this.#kind;
    const env = { PATH: process.env["PATH"], HOME: this.#folder, TMPDIR: this.#folder, ...settings };
    const child = spawn(program, argumentsOf(this.#ports), {
      env,
      cwd: this.#folder,
      stdio: ["ignore", "ignore", "pipe"],
    });
    this.#process = child;
    let output = "";
    child.stderr.on("data", (text) => {
      output = `${output}${text}`.slice(-2_000);
    });
    const bucket = new S3mini({ ...KEYS, endpoint: `${this.endpoint}/backups`, region: "us-east-1" });
    await until(() => {
      if (child.exitCode !== null) throw new Error(`${program} has ended with exit code ${child.exitCode}:\n${output}`);
      return isReady(bucket).catch(() => false);
    }, `${program} has a bucket`);
  }
}
