/** Reads the fields and the JSON body of a request. Each function throws INVALID_PARAMETER for a bad one. */
import { isJsonObject } from "../../../../base/is-json-object.ts";
import { shown } from "../../../../base/shown.ts";
import { type Command, ResponseCode } from "./command.ts";
import { RemotingRefusal } from "./refusal.ts";

const INTEGER = /^-?\d{1,19}$/;

const invalid = (message: string): RemotingRefusal => new RemotingRefusal(ResponseCode.INVALID_PARAMETER, message);

/** Refuses a missing or empty field. */
export function textIn({ fields }: Pick<Command, "fields">, name: string): string {
  const text = fields[name];
  if (!text) throw invalid(`the request lacks the field ${name}`);
  return text;
}

/** A number beyond 2⁵³, such as Java's `Long.MAX_VALUE`, becomes the nearest safe integer. */
export function integerIn(command: Pick<Command, "fields">, name: string, fallback?: number): number {
  if (fallback !== undefined && !command.fields[name]) return fallback;
  const text = textIn(command, name);
  if (!INTEGER.test(text)) throw invalid(`the field ${name} is ${shown(text)}; send a whole number`);
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number(text), Number.MAX_SAFE_INTEGER));
}

export function jsonIn({ body }: Pick<Command, "body">): Readonly<Record<string, unknown>> {
  let parsed: unknown;
  try {
    parsed = JSON.parse(body.toString());
  } catch (thrown) {
    throw invalid(`the body of the request is not JSON (${(thrown as Error).message})`);
  }
  if (!isJsonObject(parsed)) throw invalid("the body of the request is not a JSON object");
  return parsed;
}

export const jsonBody = (value: object): Buffer => Buffer.from(JSON.stringify(value));
