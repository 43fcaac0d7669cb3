import { isJsonObject } from "../../../../base/is-json-object.ts";
import { badRequest, HttpProblem } from "./http-problem.ts";

const [QUOTE, BACKSLASH, COMMA, BRACKET, BRACE] = Buffer.from('"\\,[{');

/** An empty body and `null` are an empty object. @throws HttpProblem */
export function readJson(body: Buffer, valuesMax: number): Record<string, unknown> {
  if (body.length > valuesMax && hasMoreValues(body, valuesMax))
    throw new HttpProblem(413, `the body has more than ${valuesMax} values, which is the limit`);
  let json: unknown;
  try {
    json = body.length === 0 ? {} : (JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(body)) ?? {});
  } catch {
    // The parser's message would quote the body, which may contain a password.
    throw badRequest("the body is not JSON in UTF-8");
  }
  if (!isJsonObject(json)) throw badRequest("the body is not a JSON object");
  return json;
}

/** A long text is cheap, but millions of values take seconds and gigabytes. */
function hasMoreValues(body: Buffer, valuesMax: number): boolean {
  let values = 0;
  let isInText = false;
  for (let at = 0; at < body.length && values <= valuesMax; at++) {
    const byte = body[at];
    if (byte === BACKSLASH) at += 1;
    else if (byte === QUOTE) isInText = !isInText;
    else if (!isInText && (byte === COMMA || byte === BRACKET || byte === BRACE)) values += 1;
  }
  return values > valuesMax;
}
