import { type ChildProcess, execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import pg from "pg";
import { until } from "./until.ts";

/** Debian keeps the server's programs outside of PATH. */
const DEBIAN = "/usr/lib/postgresql";
const folders = [
  ...(fs.existsSync(DEBIAN) ? fs.readdirSync(DEBIAN).map((version) => path.join(DEBIAN, version, "bin")) : []),
  ...(process.env["PATH"] ?? "").split(path.delimiter),
];
const programs = folders.find((folder) => fs.existsSync(path.join(folder, "initdb")));

/** The reason to skip a test, or false. */
export const withoutPostgres = programs === undefined && "PostgreSQL is not installed (Debian: postgresql)";

/** PostgreSQL refuses to run as root. */
function unprivileged(): { uid: number; gid: number } | undefined {
  const id = (flag: string): number => Number(execFileSync("id", [flag, "nobody"], { encoding: "utf8" }));
  return process.getuid?.() === 0 ? { uid: id("-u"), gid: id("-g") } : undefined;
}

/** A PostgreSQL server in a temporary folder, which listens only on a Unix socket there. */
export class PostgresServer implements AsyncDisposable {
  readonly #folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-pg-"));
  readonly #pools: pg.Pool[] = [];
  #process: ChildProcess | undefined;

  static async start(): Promise<PostgresServer> {
    const server = new PostgresServer();
    try {
      await server.#start();
    } catch (thrown) {
      await server[Symbol.asyncDispose]();
      throw thrown;
    }
    return server;
  }

  /**
   * Names every part of the address, so that the variables of the person who runs the tests do not lead to another
   * server.
   */
  pool(config: pg.PoolConfig = {}): pg.Pool {
    const pool = new pg.Pool({
      ...config,
      host: this.#folder,
      port: 5432,
      user: "test",
      database: "postgres",
      ssl: false,
    });
    // Idle connections break when the server stops.
    pool.on("error", () => {});
    this.#pools.push(pool);
    return pool;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Not awaited: a failed test may have kept a connection, which the end of the server breaks.
    for (const pool of this.#pools) void pool.end();
    if (this.#process?.exitCode === null && this.#process.kill("SIGQUIT")) await once(this.#process, "exit");
    fs.rmSync(this.#folder, { recursive: true, force: true });
  }

  async #start(): Promise<void> {
    const user = unprivileged();
    if (user !== undefined) fs.chownSync(this.#folder, user.uid, user.gid);
    const data = path.join(this.#folder, "data");
    const options = { ...user, cwd: this.#folder, env: { PATH: process.env["PATH"] } };
    await promisify(execFile)(
      path.join(programs ?? "", "initdb"),
      ["-D", data, "-U", "test", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync"],
      options,
    );
    const settings = [
      "-D",
      data,
      "-k",
      this.#folder,
      "-p",
      "5432",
      "-c",
      "listen_addresses=",
      "-c",
      "fsync=off",
      "-c",
      "shared_buffers=16MB",
    ];
    this.#process = spawn(path.join(programs ?? "", "postgres"), settings, { ...options, stdio: "ignore" });
    const pool = this.pool();
    await until(() => pool.query("SELECT 1").then(Boolean, () => false), "PostgreSQL answers");
  }
}
