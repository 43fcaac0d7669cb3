import { signal } from "@preact/signals";
import type { ApiError } from "../../api/messages.ts";

/** A request that failed. `reason` is `UNREACHABLE` if the broker gave no answer. */
export class RequestError extends Error {
  override name = "RequestError";
  readonly reason: string;

  constructor({ reason, message }: ApiError) {
    super(message);
    this.reason = reason;
  }
}

export const isDenied = (error: unknown): boolean =>
  error instanceof RequestError && error.reason === "PERMISSION_DENIED";

/** Counts the answers which suggest that the session has ended. */
export const refusals = signal(0);

type Parameters = Readonly<Record<string, string | number | undefined>>;

/** Encodes every name, so that no name changes the meaning of a path. */
export const pathOf = (...parts: readonly (string | number)[]): string =>
  `/${parts.map((part) => encodeURIComponent(part)).join("/")}`;

/** Appends the parameters that have a value. */
export function withQuery(path: string, parameters: Parameters): string {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== "");
  const query = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return query === "" ? path : `${path}${path.includes("?") ? "&" : "?"}${query}`;
}

async function call(path: string, options: RequestInit): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(`/api${path}`, options);
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw new RequestError({ reason: "UNREACHABLE", message: "The broker that serves this page does not answer." });
  }
  if (response.status === 401) refusals.value++;
  if (!response.ok) throw new RequestError(await errorOf(response));
  return response;
}

async function errorOf(response: Response): Promise<ApiError> {
  const answer: Partial<ApiError> | null = await response.json().catch(() => null);
  return {
    reason: answer?.reason ?? "HTTP",
    message: answer?.message ?? `The broker answered with the HTTP status ${response.status}.`,
  };
}

/** @throws RequestError */
export async function get<Answer>(path: string, signal?: AbortSignal): Promise<Answer> {
  return (await call(path, { ...(signal !== undefined && { signal }) })).json();
}

const posting = (body: unknown): RequestInit => ({
  method: "POST",
  headers: { "Content-Type": "application/json" },
  body: JSON.stringify(body),
});

/** @throws RequestError */
export async function post<Answer>(path: string, body: unknown = {}): Promise<Answer> {
  return (await call(path, posting(body))).json();
}

/** Calls `onLine` with every line of JSON of a response, as it arrives. @throws RequestError */
export async function getLines<Line>(path: string, signal: AbortSignal, onLine: (line: Line) => void): Promise<void> {
  await readLines(await call(path, { signal }), onLine);
}

/** Like `getLines`, for a request that changes something. @throws RequestError */
export async function postLines<Line>(path: string, signal: AbortSignal, onLine: (line: Line) => void): Promise<void> {
  await readLines(await call(path, { ...posting({}), signal }), onLine);
}

async function readLines<Line>({ body }: Response, onLine: (line: Line) => void): Promise<void> {
  if (body === null) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) if (line !== "") onLine(JSON.parse(line));
  }
}

/** The message of a failed request for people. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
