/**
 * The image of Quire as a folder: built from the Dockerfile by buildah, or imitated with the programs of this machine,
 * which is faster.
 */
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { pathOf, run } from "./tools.ts";

export interface Image {
  readonly root: string;
  /** Folders of this machine that a container sees at the same path. */
  readonly borrowed: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** `uid:gid` */
  readonly user: string;
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  readonly healthCheck: readonly string[];
}

const DOCKERFILE = readFileSync("Dockerfile", "utf8");
const instruction = (start: string): string => new RegExp(`^${start} ?(.*)$`, "m").exec(DOCKERFILE)?.[1] ?? "";
const variables = (list: readonly string[]): Record<string, string> =>
  Object.fromEntries(list.map((pair) => pair.split(/=(.*)/).slice(0, 2)));

/** Does what the last stage of the Dockerfile does, on top of this machine's /usr. */
export async function imitateImage(folder: string, tarball: string): Promise<Image> {
  const root = join(folder, "image");
  await run([process.execPath, "scripts/install-tarball.mjs", tarball, join(root, "opt/quire")]);
  for (const [, source = "", target = ""] of DOCKERFILE.matchAll(/^COPY (deploy\S+) (\S+)$/gm))
    cpSync(source, join(root, target.replace("/usr/local", "/opt")));
  cpSync(process.execPath, join(root, "opt/bin/node"));
  const user = instruction("USER");
  for (const path of ["var/lib/quire", "var/log/quire"].map((name) => join(root, name))) {
    mkdirSync(path, { recursive: true });
    chownSync(path, Number.parseInt(user, 10), 0);
    chmodSync(path, 0o770);
  }
  const system = ["/usr", "/bin", "/sbin", "/lib", "/lib64"].filter((path) => existsSync(path));
  const links = system.filter((path) => lstatSync(path).isSymbolicLink());
  for (const link of links) symlinkSync(readlinkSync(link), join(root, link));
  writeFileSync(join(root, "etc/nsswitch.conf"), "hosts: files dns\n");
  return {
    root,
    borrowed: system.filter((path) => !links.includes(path)),
    env: { PATH: "/opt/bin:/usr/bin:/bin", ...variables(instruction("ENV").split(" ")) },
    user,
    entrypoint: JSON.parse(instruction("ENTRYPOINT")),
    cmd: JSON.parse(instruction("CMD")),
    healthCheck: JSON.parse(instruction("HEALTHCHECK .* CMD")),
  };
}

interface Inspected {
  readonly Docker: {
    readonly config: {
      Env: string[];
      User: string;
      Entrypoint: string[];
      Cmd: string[];
      Healthcheck: { Test: string[] };
    };
  };
}

/**
 * Builds the Dockerfile without a container engine. Its base is a minimal Debian with this machine's Node, so that no
 * image is pulled.
 */
export async function buildImage(folder: string, debianTar: string | undefined): Promise<Image> {
  const buildah = (...args: string[]): Promise<string> =>
    run([
      "nice",
      "buildah",
      "--root",
      join(folder, "storage"),
      "--runroot",
      join(folder, "state"),
      "--storage-driver",
      "vfs",
      ...args,
    ]);
  const base = (await buildah("from", "scratch")).trim();
  await fillBase((await buildah("mount", base)).trim(), debianTar);
  await buildah("config", "--env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", base);
  await buildah("commit", "--quiet", "--rm", base, "localhost/quire-base");
  // Only the format of Docker has health checks.
  await buildah(
    "build",
    "--isolation=chroot",
    "--format=docker",
    "--pull-never",
    "--build-arg=BASE_IMAGE=localhost/quire-base",
    "--tag=localhost/quire",
    ".",
  );
  const { config } = (JSON.parse(await buildah("inspect", "--type=image", "localhost/quire")) as Inspected).Docker;
  const container = (await buildah("from", "--pull-never", "localhost/quire")).trim();
  return {
    root: (await buildah("mount", container)).trim(),
    borrowed: [],
    env: variables(config.Env),
    user: config.User,
    entrypoint: config.Entrypoint,
    cmd: config.Cmd,
    healthCheck: config.Healthcheck.Test.slice(1),
  };
}

/**
 * Puts Node and npm where the images of Node have them. npm uses the registry and the authorities that it uses on this
 * machine.
 */
async function fillBase(root: string, debianTar: string | undefined): Promise<void> {
  // If mmdebstrap is killed, its mounts must not remain in a folder that is deleted.
  const bootstrap = [
    "unshare",
    "--mount",
    "mmdebstrap",
    "--quiet",
    "--variant=essential",
    "--include=libstdc++6,libatomic1",
    "bookworm",
    root,
  ];
  await run([
    "nice",
    ...(debianTar === undefined ? bootstrap : ["tar", "--extract", "--file", debianTar, "--directory", root]),
  ]);
  cpSync(process.execPath, join(root, "usr/local/bin/node"));
  cpSync(dirname(dirname(realpathSync(pathOf("npm") ?? ""))), join(root, "usr/local/lib/node_modules/npm"), {
    recursive: true,
    verbatimSymlinks: true,
  });
  symlinkSync("../lib/node_modules/npm/bin/npm-cli.js", join(root, "usr/local/bin/npm"));
  const [registry = "", caFile = ""] = await Promise.all(
    ["registry", "cafile"].map(async (name) => (await run(["npm", "config", "get", name])).trim()),
  );
  const hasAuthorities = existsSync(caFile);
  if (hasAuthorities) cpSync(caFile, join(root, "usr/local/etc/npm-ca.crt"), { dereference: true });
  writeFileSync(
    join(root, "usr/local/etc/npmrc"),
    `registry=${registry}\n${hasAuthorities ? "cafile=/usr/local/etc/npm-ca.crt\n" : ""}`,
  );
}
