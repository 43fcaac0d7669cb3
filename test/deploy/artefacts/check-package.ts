/**
 * Installs the Debian package into a root that is thrown away: this machine's /usr, with all changes in memory, and
 * little else.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  appendFileSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createDisk } from "./container.ts";
import { prepared } from "./prepared.ts";
import { attempt, eventually, lacks, run } from "./tools.ts";

const { folder, deb } = prepared();
const root = await createRoot();
const inRoot = (...command: string[]): Promise<string> =>
  run(["chroot", root, ...command], { env: { PATH: "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" } });
// This machine's Node may not come from a package.
const install = (): Promise<string> =>
  inRoot("dpkg", "--ignore-depends=nodejs", "--force-unsafe-io", "--install", "/quire.deb");
const SETTINGS = join(root, "etc/quire/quire.yaml");

async function createRoot(): Promise<string> {
  const disk = await createDisk(join(folder, "disk"));
  const top = join(disk, "root");
  for (const name of ["etc", "dev", "proc", "run", "tmp", "var/log"]) mkdirSync(join(top, name), { recursive: true });
  for (const path of ["/usr", "/bin", "/sbin", "/lib", "/lib64", "/var/lib/dpkg"].filter((each) => existsSync(each))) {
    if (lstatSync(path).isSymbolicLink()) {
      symlinkSync(readlinkSync(path), join(top, path));
      continue;
    }
    const [upper, work, place] = [join(disk, "upper", path), join(disk, "work", path), join(top, path)];
    for (const each of [upper, work, place]) mkdirSync(each, { recursive: true });
    await run(["mount", "-t", "overlay", "-o", `lowerdir=${path},upperdir=${upper},workdir=${work}`, "overlay", place]);
  }
  for (const name of ["passwd", "group", "login.defs"]) cpSync(join("/etc", name), join(top, "etc", name));
  writeFileSync(join(top, "dev/null"), "");
  await run(["mount", "--bind", "/dev/null", join(top, "dev/null")]);
  await run(["mount", "-t", "proc", "proc", join(top, "proc")]);
  await run(["ip", "link", "set", "lo", "up"]);
  cpSync(process.execPath, join(top, "usr/local/bin/node"));
  cpSync(deb, join(top, "quire.deb"));
  return top;
}

test("the package installs the command, a user without a shell, its folders and the unit, and starts nothing", async () => {
  assert.match(await install(), /systemctl enable --now quire/);
  assert.match(await inRoot("getent", "passwd", "quire"), /nologin\n$/);
  assert.equal(await inRoot("stat", "--format=%U %a", "/var/lib/quire", "/var/log/quire"), "quire 750\nquire 750\n");
  assert.equal(
    (await inRoot("quire", "--version")).trim(),
    (await run(["dpkg-deb", "--field", deb, "Version"])).trim(),
  );
  assert.equal(existsSync(join(root, "etc/systemd")), false);
});

test("systemd accepts and enables the installed unit, and finds it well confined", {
  skip: lacks("systemd-analyze", "systemctl"),
}, async () => {
  const { code, output } = await attempt(["chroot", root, "systemd-analyze", "verify", "quire.service"]);
  assert.deepEqual([code, output.split("\n").filter((line) => line.includes("quire.service"))], [0, []], output);
  await inRoot("systemd-analyze", "security", "--offline=true", "--threshold=20", "/lib/systemd/system/quire.service");
  await run(["systemctl", `--root=${root}`, "enable", "quire"]);
});

test("the unit's command runs a broker as the unit's user, and SIGTERM stops it cleanly", async (context) => {
  const unit = readFileSync(join(root, "lib/systemd/system/quire.service"), "utf8");
  const field = (name: string): string => new RegExp(`^${name}=(.*)$`, "m").exec(unit)?.[1] ?? "";
  const start = [
    "env",
    "-i",
    "PATH=/usr/local/bin:/usr/bin",
    ...field("Environment").split(" "),
    "sh",
    "-c",
    `exec ${field("ExecStart")}`,
  ];
  const broker = spawn("chroot", [`--userspec=${field("User")}:${field("Group")}`, root, ...start], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  context.after(() => broker.kill("SIGKILL"));
  await eventually(
    "the broker is ready",
    async () => (await inRoot("quire", "health", "--config", "/etc/quire/quire.yaml")) === "ok\n",
  );
  assert.equal(
    await inRoot(
      "sh",
      "-c",
      "quire topic create orders --replicas 1 >&2 && echo a | quire produce orders >&2 && quire consume orders --from earliest --to-end",
    ),
    "a\n",
  );
  broker.kill("SIGTERM");
  assert.deepEqual(await once(broker, "exit"), [0, null]);
});

test("an upgrade keeps changed settings, and a purge keeps the data", async () => {
  appendFileSync(SETTINGS, "rack: a\n");
  await install();
  assert.match(readFileSync(SETTINGS, "utf8"), /rack: a/);
  assert.match(await inRoot("dpkg", "--purge", "quire"), /data in \/var\/lib\/quire.* kept/);
  assert.deepEqual([existsSync(SETTINGS), existsSync(join(root, "usr/lib/quire"))], [false, false]);
  assert.notEqual(await inRoot("find", "/var/lib/quire", "-type", "f"), "");
});
