/** Requests to a registry with Confluent's API, such as Karapace. */
import { unescape as unescapeText } from "node:querystring";
import { QuireError } from "../../base/errors.ts";
import { isJsonObject } from "../../base/is-json-object.ts";
import { MIB } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { shown } from "../../base/shown.ts";

export interface RegistryAddress {
  readonly url: string;
  /** `USER:PASSWORD` */
  readonly login?: string | undefined;
}

export interface Schema {
  /** AVRO, PROTOBUF or JSON. */
  readonly type: string;
  readonly text: string;
  /** The texts of the schemas that it refers to, each after those that it needs. */
  readonly referenced: readonly string[];
}

/** These limits are for a schema with all that it refers to. */
const ANSWER_MS = 10_000;
const SCHEMA_BYTES_MAX = 4 * MIB;
const REFERENCES_MAX = 200;

/** Moves the user and password of a URL into `login`. @throws QuireError INVALID_SETTING */
export function registryAddress(given: string, setting: string): RegistryAddress {
  const url = URL.canParse(given) ? new URL(given) : undefined;
  if (url?.protocol !== "http:" && url?.protocol !== "https:")
    throw new QuireError("INVALID_SETTING", `${setting} must be a URL such as http://localhost:8081`);
  const login = url.username === "" ? undefined : unescapeText(`${url.username}:${url.password}`);
  return { url: url.origin + url.pathname.replace(/\/+$/, ""), login };
}

/** Returns undefined if the registry has no such schema. @throws QuireError REGISTRY_UNAVAILABLE */
export async function fetchSchema(address: RegistryAddress, id: number, clock: Clock): Promise<Schema | undefined> {
  const late = new AbortController();
  const timer = clock.after(ANSWER_MS, () => late.abort(new Error(`no answer within ${ANSWER_MS} ms`)));
  const room = { bytes: SCHEMA_BYTES_MAX, signal: late.signal };
  const referenced: string[] = [];
  const seen = new Set<string>();
  const load = async (path: string): Promise<Omit<Schema, "referenced"> | undefined> => {
    const answer = await get(address, path, room);
    if (answer === undefined) return undefined;
    const { schema: text, schemaType: type = "AVRO", references } = answer;
    if (typeof text !== "string") throw unavailable(address, "has answered without a schema");
    for (const reference of Array.isArray(references) ? references.filter(isJsonObject) : []) {
      const [subject, version] = [reference["subject"], reference["version"]].map((part) =>
        encodeURIComponent(String(part)),
      );
      // The old records of a deleted subject still need it.
      const next = `/subjects/${subject}/versions/${version}?deleted=true`;
      if (seen.has(next) || seen.size === REFERENCES_MAX) continue;
      seen.add(next);
      const found = await load(next);
      if (found !== undefined) referenced.push(found.text);
    }
    return { type: String(type), text };
  };
  const schema = await load(`/schemas/ids/${id}`).finally(() => timer.cancel());
  return schema && { ...schema, referenced };
}

async function get(
  address: RegistryAddress,
  path: string,
  room: { bytes: number; readonly signal: AbortSignal },
): Promise<Readonly<Record<string, unknown>> | undefined> {
  const { url, login } = address;
  const chunks: Uint8Array[] = [];
  try {
    const response = await fetch(url + path, {
      signal: room.signal,
      // A redirect could lead the broker to any other address.
      redirect: "error",
      headers: login === undefined ? {} : { authorization: `Basic ${Buffer.from(login).toString("base64")}` },
    });
    for await (const chunk of response.body ?? []) {
      room.bytes -= chunk.length;
      if (room.bytes < 0) throw new Error(`the schema has more than ${SCHEMA_BYTES_MAX} bytes`);
      chunks.push(chunk);
    }
    if (response.status === 404) return undefined;
    if (response.status !== 200) throw new Error(`status ${response.status}`);
    const answer: unknown = JSON.parse(Buffer.concat(chunks).toString());
    return isJsonObject(answer) ? answer : {};
  } catch (thrown) {
    const { cause, message } = thrown as Error;
    throw unavailable(address, `cannot be read (${shown(cause instanceof Error ? cause.message : message)})`);
  }
}

const unavailable = ({ url }: RegistryAddress, problem: string): QuireError =>
  new QuireError("REGISTRY_UNAVAILABLE", `the schema registry at ${url} ${problem}; check its address and login`);
