/** Profiles: files that name a cluster, its TLS settings and a credential. */
import { existsSync, mkdirSync, realpathSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, isAbsolute, join, resolve } from "node:path";
import type { Document } from "yaml";
import { splitAddresses } from "../../base/broker-address.ts";
import { QuireError } from "../../base/errors.ts";
import { suggest } from "../../base/text/suggest.ts";

export interface ProfileSettings {
  readonly brokers?: readonly string[] | undefined;
  readonly direct?: boolean | undefined;
  readonly tls?: boolean | undefined;
  /** The paths are absolute. In the file, they may be relative to the file. */
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly serverName?: string | undefined;
  readonly allowPlaintext?: boolean | undefined;
  readonly user?: string | undefined;
  readonly token?: string | undefined;
}

export interface Profile {
  readonly name: string;
  readonly path: string;
  /** Whether `--profile` or QUIRE_PROFILE has named it. */
  readonly isChosen: boolean;
  /** Undefined if the file does not exist. */
  readonly settings: ProfileSettings | undefined;
}

const KINDS = {
  brokers: "list",
  direct: "boolean",
  tls: "boolean",
  caFile: "path",
  certFile: "path",
  keyFile: "path",
  serverName: "text",
  allowPlaintext: "boolean",
  user: "text",
  token: "text",
} as const satisfies Record<keyof ProfileSettings, string>;

/** Reads the profile that `flag` or QUIRE_PROFILE names, or the default one. @throws QuireError INVALID_SETTING */
export async function readProfile(
  flag: string | undefined,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<Profile> {
  const chosen = flag ?? (environment["QUIRE_PROFILE"] || undefined);
  const name = chosen ?? "default";
  const path = /[\\/]|\.ya?ml$/.test(name)
    ? resolve(name)
    : join(configFolder(environment), "quire", "profiles", `${name}.yaml`);
  const settings = existsSync(path) ? parseSettings(contentOf(await readDocument(path), path), path) : undefined;
  return { name, path, isChosen: chosen !== undefined, settings };
}

/** Whether other users of this machine can read the token in a profile. */
export const isExposed = ({ path, settings }: Profile): boolean =>
  settings?.token !== undefined && process.platform !== "win32" && (statSync(path).mode & 0o044) !== 0;

/**
 * Sets the given keys, and removes those that are undefined. The rest of the file stays as it is, including comments.
 *
 * @throws QuireError INVALID_SETTING
 */
export async function changeProfile({ path, settings }: Profile, changes: ProfileSettings): Promise<void> {
  const { Document } = await import("yaml");
  const document = settings === undefined ? new Document({}) : await readDocument(path);
  for (const [key, value] of Object.entries(changes)) {
    if (JSON.stringify(value) === JSON.stringify(settings?.[key as keyof ProfileSettings])) continue;
    if (value === undefined) document.delete(key);
    else document.set(key, value);
  }
  const target = settings === undefined ? path : realpathSync(path);
  // The token is never in a file that others can read, and a crash leaves the old profile or the new one.
  const temporary = `${target}.${process.pid}.tmp`;
  try {
    mkdirSync(dirname(target), { recursive: true, mode: 0o700 });
    writeFileSync(temporary, document.toString({ lineWidth: 0 }), { mode: 0o600, flag: "wx" });
    renameSync(temporary, target);
  } catch (thrown) {
    if (existsSync(temporary)) rmSync(temporary);
    throw problem(
      path,
      `cannot be written (${(thrown as NodeJS.ErrnoException).code}); check the permissions of its folder`,
    );
  }
}

/** The XDG Base Directory Specification says to ignore a relative path. */
function configFolder({ XDG_CONFIG_HOME: folder = "" }: NodeJS.ProcessEnv): string {
  return isAbsolute(folder) ? folder : join(homeFolder(), ".config");
}

/** In a container, a user may have neither HOME nor an entry in /etc/passwd. Such a user has no profiles. */
function homeFolder(): string {
  try {
    return homedir();
  } catch {
    return "/nonexistent";
  }
}

async function readDocument(path: string): Promise<Document> {
  const { parseYaml, readYamlText, YamlLimitError } = await import("../../server/config/yaml-file.ts");
  let document: Document;
  try {
    document = parseYaml(readYamlText(path), { logLevel: "error" });
  } catch (thrown) {
    const { code, message } = thrown as NodeJS.ErrnoException;
    if (thrown instanceof YamlLimitError) throw problem(path, message);
    throw problem(path, code === undefined ? `cannot be read: ${message}` : `cannot be read (${code})`);
  }
  const [error] = document.errors;
  // The message of the parser quotes the line, which may hold the token.
  if (error !== undefined) throw problem(path, `is not valid YAML in line ${error.linePos?.[0].line}`);
  return document;
}

function contentOf(document: Document, path: string): unknown {
  try {
    return document.toJS() ?? {};
  } catch {
    // The message quotes the alias, which may be a token that begins with a star.
    throw problem(
      path,
      "has an alias (*name) without an anchor, or more than 100 aliases; put a value that begins with * in quotes",
    );
  }
}

function parseSettings(content: unknown, path: string): ProfileSettings {
  const keys = Object.keys(KINDS);
  if (typeof content !== "object" || Array.isArray(content))
    throw problem(path, `must consist of lines such as "tls: true", with the keys ${keys.join(", ")}`);
  const parse = (key: string, value: unknown): unknown => {
    if (!Object.hasOwn(KINDS, key)) {
      const meant = suggest(key, keys);
      throw problem(
        path,
        `has the unknown key ${key.slice(0, 20)}; ` +
          `${meant === undefined ? `its keys are ${keys.join(", ")}` : `did you mean ${meant}?`}`,
      );
    }
    const kind = KINDS[key as keyof ProfileSettings];
    if (kind === "boolean" && typeof value === "boolean") return value;
    if (kind === "list" && Array.isArray(value) && value.every((each) => typeof each === "string")) return value;
    if (kind === "boolean" || typeof value !== "string")
      throw problem(path, `needs ${kind === "boolean" ? "true or false" : `a ${kind}`} for ${key}`);
    if (kind === "list") return splitAddresses(value);
    return kind === "path" ? resolve(dirname(path), value) : value;
  };
  return Object.fromEntries(Object.entries(content as object).map(([key, value]) => [key, parse(key, value)]));
}

const problem = (path: string, what: string): QuireError =>
  new QuireError("INVALID_SETTING", `profile ${path} ${what}`);
