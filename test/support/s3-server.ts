import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { S3mini } from "s3mini";
import { freePorts } from "../../src/local-cluster/free-ports.js";
import { until } from "./until.js";

/** The reason to skip a test, or false. */
export const withoutS3Server = (process.env["PATH"] ?? "").split(path.delimiter).some((folder) => fs.existsSync(path.join(folder, "minio")))
  ? false
  : "minio is not installed (conda-forge: minio-server)";

const KEYS = { accessKeyId: "quire-test", secretAccessKey: "a-secret-for-tests" };

/** A MinIO server on the loopback interface, with the bucket `backups`. */
export class S3Server implements AsyncDisposable {
  /** The variables with which the command line finds it. They replace every setting for S3 that the person who runs the tests may have. */
  readonly environment: Readonly<Record<string, string>>;
  readonly #folder: string;
  readonly #process: ChildProcess;

  private constructor(endpoint: string, folder: string, process: ChildProcess) {
    this.environment = {
      AWS_ENDPOINT_URL: endpoint,
      AWS_ENDPOINT_URL_S3: endpoint,
      AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
      AWS_SESSION_TOKEN: "",
      AWS_REGION: "us-east-1",
    };
    this.#folder = folder;
    this.#process = process;
  }

  static async start(): Promise<S3Server> {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-s3-"));
    const [port] = await freePorts(1);
    const endpoint = `http://127.0.0.1:${port}`;
    // Without MINIO_UPDATE, the server would ask its makers for a newer release.
    const settings = { MINIO_ROOT_USER: KEYS.accessKeyId, MINIO_ROOT_PASSWORD: KEYS.secretAccessKey, MINIO_UPDATE: "off", MINIO_BROWSER: "off" };
    const env = { PATH: process.env["PATH"], HOME: folder, ...settings };
    const child = spawn("minio", ["server", "--quiet", "--address", `127.0.0.1:${port}`, path.join(folder, "data")], { env, stdio: "ignore" });
    const server = new S3Server(endpoint, folder, child);
    try {
      const bucket = new S3mini({ ...KEYS, endpoint: `${endpoint}/backups`, region: "us-east-1" });
      await until(() => bucket.createBucket().catch(() => false), "MinIO has a bucket");
    } catch (thrown) {
      await server[Symbol.asyncDispose]();
      throw thrown;
    }
    return server;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#process.kill("SIGKILL")) await once(this.#process, "exit");
    fs.rmSync(this.#folder, { recursive: true, force: true });
  }
}
