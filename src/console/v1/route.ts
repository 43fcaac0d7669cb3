import type { IncomingMessage, ServerResponse } from "node:http";
import type { PlainCalls } from "../../client/connection/plain-calls.ts";
import type { Quire } from "../../client/index.ts";
import type { Fields } from "../api/fields.ts";
import type { PathValues } from "../api/routes.ts";

/** A JSON Schema. */
export type Schema = Readonly<Record<string, unknown>>;
export type Properties = Readonly<Record<string, Schema>>;

export interface V1Request extends PathValues {
  readonly quire: Quire;
  readonly plain: PlainCalls;
  readonly query: Fields;
  /** The values of the parameter `header`, which alone may repeat. */
  readonly recordHeaders: readonly string[];
  readonly headers: IncomingMessage["headers"];
  readonly body: Buffer;
  readonly response: ServerResponse;
  /** @throws QuireError THROTTLED while slow clients leave too many bytes of answers unread */
  readonly checkRoom: () => void;
  /** Aborted when the sender has closed its connection. */
  readonly signal: AbortSignal;
}

export interface V1Route {
  /** A change is a POST, and a read is a GET. */
  readonly kind: "read" | "change";
  readonly path: string;
  readonly name: string;
  readonly summary: string;
  readonly query: Properties;
  readonly headers?: Properties;
  /** Without a schema, the body is taken as bytes. A route without this field refuses a body. */
  readonly body?: { readonly description: string; readonly bytesMax: number; readonly schema?: Schema };
  readonly answer: Schema;
  /** Describes the answer for `Accept: text/event-stream`. */
  readonly events?: string;
  /** Returns the JSON of a success as an object or a buffer, unless it has answered itself. */
  run(request: V1Request): Promise<object | undefined>;
}

export const text = (description: string): Schema => ({ type: "string", description });
export const integer = (description: string): Schema => ({ type: "integer", format: "int64", description });
export const flag = (description: string): Schema => ({ type: "boolean", description });
export const list = (items: Schema): Schema => ({ type: "array", items });
export const object = (properties: Properties, required: readonly string[] = []): Schema => ({
  type: "object",
  properties,
  required,
});
