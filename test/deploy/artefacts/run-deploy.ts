/** The command `npm run suite packages deploy`. The README of this folder describes it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { buildImage, type Image, imitateImage } from "./image.ts";
import { attempt, lacks, run } from "./tools.ts";

const NAMESPACES = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
/** The programs without which a part is skipped. The first part skips its checks one by one. */
const PARTS = {
  files: [],
  alerts: ["promtool"],
  package: ["dpkg", "dpkg-deb", "useradd", "deb-systemd-invoke"],
  image: [],
  compose: ["docker-compose"],
  chart: ["helm", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"],
} as const;
type Part = keyof typeof PARTS;
const ALL = Object.keys(PARTS) as Part[];
const needsNamespaces = (part: Part): boolean => part !== "files" && part !== "alerts";

const args = await yargs(hideBin(process.argv))
  .locale("en")
  .usage(
    "npm run suite packages deploy -- [options]\n\nChecks and runs the image, the Compose file, the Helm chart, the Debian package and the alerts.",
  )
  .options({
    only: { type: "array", requiresArg: true, choices: ALL, default: ALL, describe: "Run only these parts" },
    buildah: {
      type: "boolean",
      default: false,
      describe: "Build the Dockerfile, and run all containers from its image; takes some minutes more",
    },
    debian: {
      type: "string",
      requiresArg: true,
      describe: "With --buildah: a tar file of mmdebstrap to use as the base, instead of making one",
    },
    keep: { type: "boolean", default: false, describe: "Keep the logs, the image and the package" },
  })
  .strict()
  .parseAsync();

// Containers run as other users, which must be able to read what is made here.
process.umask(0o022);
const folder = mkdtempSync(join(tmpdir(), "quire-deploy-"));
chmodSync(folder, 0o755);
process.on("exit", () =>
  args.keep ? console.error(`logs: ${folder}`) : rmSync(folder, { recursive: true, force: true }),
);
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => {
    stop.abort();
    process.exit(130);
  });
}

const withoutNamespaces = await findObstacle();
let tarball: Promise<string> | undefined;
let image: Promise<Image> | undefined;
for (const part of args.only as Part[]) {
  const obstacle = (needsNamespaces(part) && withoutNamespaces) || lacks(...PARTS[part]);
  console.log(obstacle === false ? `\n${part}` : `\nskipped: ${part} (${obstacle})`);
  if (obstacle === false && !(await check(part))) process.exitCode = 1;
}

async function findObstacle(): Promise<string | false> {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "needs Linux and root, for namespaces";
  const missing = lacks("unshare", "nsenter", "ip", "mount", "chroot");
  if (missing !== false) return missing;
  const { code, output } = await attempt([
    ...NAMESPACES,
    "sh",
    "-c",
    "ip link add probe type bridge && ip link add one type veth peer name other",
  ]);
  return code !== 0 && `this machine does not allow namespaces, bridges or veth pairs: ${output.trim()}`;
}

/** Runs a part, and returns whether it has passed. Its processes, mounts and networks end with its namespaces. */
async function check(part: Part): Promise<boolean> {
  const own = join(folder, `check-${part}`);
  mkdirSync(own);
  const needs = !needsNamespaces(part)
    ? {}
    : part === "package"
      ? { deb: await makeDeb() }
      : { image: await makeImage() };
  const file = join(import.meta.dirname, `check-${part}.ts`);
  const [program = "", ...rest] = [
    ...(needsNamespaces(part) ? NAMESPACES : []),
    process.execPath,
    "--test-reporter=spec",
    file,
  ];
  // The tools get a home of their own, because that of the person who runs the checks may name a real cluster.
  const env = { PATH: process.env["PATH"], HOME: own };
  const child = spawn(program, [...rest, JSON.stringify({ folder: own, ...needs })], {
    stdio: "inherit",
    env,
    signal: stop.signal,
    killSignal: "SIGKILL",
  });
  return (await once(child, "exit"))[0] === 0;
}

function pack(): Promise<string> {
  tarball ??= run(["npm", "pack", "--silent", "--ignore-scripts", "--pack-destination", folder]).then((name) =>
    join(folder, name.trim()),
  );
  return tarball;
}

async function makeDeb(): Promise<string> {
  return (await run(["nice", process.execPath, "scripts/deb.mjs", await pack(), folder])).trim();
}

function makeImage(): Promise<Image> {
  const obstacle = args.buildah ? lacks("buildah", "mmdebstrap") : "needs --buildah";
  if (image === undefined && obstacle !== false)
    console.log(`skipped: building the Dockerfile (${obstacle}); the containers get an imitation of its image`);
  image ??= obstacle === false ? buildImage(folder, args.debian) : pack().then((file) => imitateImage(folder, file));
  return image;
}
