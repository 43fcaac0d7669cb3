/** Puts a client from a package registry into the user's cache folder. */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { lacks, run } from "../../deploy/artefacts/tools.ts";

const CACHE = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "quire", "clients");

export interface Installation {
  readonly folder: string;
  /** Returns why the client cannot run, or false. */
  lacks(): string | false;
  /** Does nothing if the client is installed, or if a tool is missing. */
  install(): Promise<void>;
  version(): Promise<string>;
}

interface Recipe {
  readonly name: string;
  readonly version: string;
  readonly tools: readonly string[];
  /**
   * The paths of the files that the installation is made from. After a change of one, the client must be installed
   * again.
   */
  readonly sources?: readonly string[];
  readonly commands: (folder: string) => readonly (readonly string[])[];
}

export function installation({ name, version, tools, sources = [], commands }: Recipe): Installation {
  const hash = createHash("sha256").update(JSON.stringify(sources.map((file) => readFileSync(file, "utf8"))));
  const folder = join(CACHE, `${name}-${version}-${hash.digest("hex").slice(0, 8)}`);
  return {
    folder,
    lacks: () => lacks(...tools) || (!existsSync(folder) && `${name} ${version} is not installed; add --install`),
    version: async () => version,
    async install() {
      if (lacks(...tools) || existsSync(folder)) return;
      console.log(`installing ${name} ${version} in ${folder}`);
      mkdirSync(CACHE, { recursive: true });
      // The folder gets its name last, so that an interrupted installation is not taken for a complete one.
      using temporary = mkdtempDisposableSync(join(CACHE, "partial-"));
      const partial = temporary.path;
      for (const command of commands(partial)) await run(command, { cwd: partial });
      renameSync(partial, folder);
    },
  };
}

/** Installs packages, given as `name==version`, into the folder itself. The first is the client. */
export function pythonPackages(...packages: readonly string[]): Installation {
  const [name = "", version = ""] = packages[0]?.split("==") ?? [];
  return installation({
    name,
    version,
    tools: ["python3"],
    commands: () => [["python3", "-m", "pip", "install", "-q", "--only-binary=:all:", "--target", ".", ...packages]],
  });
}

/** Installs packages, given as `name@version`, into `node_modules` of the folder. The first is the client. */
export function nodePackages(...packages: readonly string[]): Installation {
  const [name = "", version = ""] = packages[0]?.replace(/^@/, "").replace("/", "-").split("@") ?? [];
  const command = ["npm", "install", "--prefix", ".", "--ignore-scripts", "--no-audit", "--no-fund", ...packages];
  return installation({ name, version, tools: ["npm"], commands: () => [command] });
}

/** Downloads the jars of the profile `name` of a pom.xml, and compiles these programs. */
export const mavenJars = (pom: string, name: string, version: string, ...programs: readonly string[]): Installation =>
  installation({
    name,
    version,
    tools: ["java", "javac", "mvn"],
    sources: [pom, ...programs],
    commands: (folder) => [
      [
        ...["mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", `-P${name}`, `-Dclient.version=${version}`],
        ...[`-DoutputDirectory=${folder}`, `-DmarkersDirectory=${folder}`],
      ],
      ...programs.map((program) => ["javac", "-proc:none", "-cp", `.${delimiter}*`, "-d", ".", program]),
    ],
  });

/**
 * Builds the executable `driver` from the folder `name` of a Go module, and `tests` with the arguments `tested` of
 * `go test`. The version is that of go.mod.
 */
export function goDriver(module: string, name: string, ...tested: readonly string[]): Installation {
  const sources = [join(module, "go.mod"), join(module, name, "main.go")] as const;
  const version = new RegExp(`/${name}(?:/v\\d+)? v(\\S+)`).exec(readFileSync(sources[0], "utf8"))?.[1] ?? "";
  const go = ["go", "-C", module];
  const commands = (folder: string) => [
    [...go, "build", "-buildvcs=false", "-o", join(folder, "driver"), `./${name}`],
    ...(tested.length === 0
      ? []
      : [[...go, "test", "-c", "-vet=off", "-buildvcs=false", "-o", join(folder, "tests"), ...tested]]),
  ];
  return installation({ name, version, tools: ["go"], sources, commands });
}

/**
 * Installs a program from conda-forge, with the folder as its prefix. A prefix contains its own path, so a file marks
 * it as complete, and not a rename.
 */
export function condaPackage(name: string, version: string): Installation {
  const folder = join(CACHE, `${name}-${version}`);
  const mark = join(folder, "installed");
  return {
    folder,
    lacks: () => !existsSync(mark) && (lacks("micromamba") || `${name} ${version} is not installed; add --install`),
    version: async () => version,
    async install() {
      if (existsSync(mark) || lacks("micromamba")) return;
      console.log(`installing ${name} ${version} in ${folder}`);
      rmSync(folder, { recursive: true, force: true });
      await run([
        "micromamba",
        "create",
        "-y",
        "-q",
        "-p",
        folder,
        "--override-channels",
        "-c",
        "conda-forge",
        `${name}=${version}`,
      ]);
      writeFileSync(mark, "");
    },
  };
}

/** A development dependency of this project. */
export const ownDependency = (name: string): Installation => ({
  folder: "",
  install: async () => {},
  lacks: () => false,
  version: async () =>
    JSON.parse(readFileSync(new URL(`../../../node_modules/${name}/package.json`, import.meta.url), "utf8")).version,
});
