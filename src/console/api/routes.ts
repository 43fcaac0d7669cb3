import type { ServerResponse } from "node:http";
import { Router } from "../../base/router.ts";
import type { Quire } from "../../client/index.ts";
import { HttpError } from "./api-error.ts";
import { Fields, refuseField } from "./fields.ts";

/** The variable parts of a path. Those that a route lacks are empty or 0. */
export interface PathValues {
  readonly topic: string;
  readonly group: string;
  readonly schedule: string;
  readonly transaction: string;
  readonly connection: string;
  readonly token: string;
  readonly partition: number;
  readonly offset: number;
  readonly nodeId: number;
}

export interface ApiRequest extends PathValues {
  readonly query: URLSearchParams;
  /** The parsed JSON of a `POST`. */
  readonly body: unknown;
  /**
   * Aborted when the browser closes the request, the session ends or the console closes. A `read` outlasts its request,
   * because others may wait for the result.
   */
  readonly signal: AbortSignal;
}

export interface StreamRequest extends ApiRequest {
  readonly response: ServerResponse;
}

/**
 * The kinds that end in `change` answer `POST`, which the server refuses if the console is read-only or another site
 * sends the request. All others answer `GET`, and must change nothing.
 *
 * - `read`: identical requests of one visitor share one result.
 * - `stream`, `stream-change`: the route writes the response itself.
 * - `local-read`, `local-change`: the route needs no connection to the cluster.
 */
export type Route = {
  readonly path: string;
  /** The memory that the answer may need, if it is large. */
  readonly memoryBytes?: number;
  /** Whether the request or its answer has a password or a token, and therefore needs HTTPS like a login. */
  readonly carriesSecret?: (body: unknown) => boolean;
  /**
   * Returns the object for the audit log, for a `change` that brokers do not audit. `answer` is undefined after a
   * failure.
   */
  readonly audited?: (values: PathValues, answer: never) => object;
} & (
  | { readonly kind: "read" | "change"; run(quire: Quire, request: ApiRequest): Promise<unknown> }
  | { readonly kind: "stream" | "stream-change"; run(quire: Quire, request: StreamRequest): Promise<void> }
  | { readonly kind: "local-read" | "local-change"; run(request: ApiRequest): Promise<unknown> }
);

type Run = (quire: Quire, fields: Fields, request: ApiRequest) => Promise<unknown>;

/** A read whose query has the `known` fields. */
export const readRoute = (path: string, known: readonly string[], run: Run): Route => ({
  kind: "read",
  path,
  run: (quire, request) => run(quire, Fields.ofQuery(request.query, known), request),
});

/** A change whose body has the `known` fields. Its answer is `{}` if `run` returns nothing. */
export const changeRoute = (path: string, known: readonly string[], run: Run): Route => ({
  kind: "change",
  path,
  run: (quire, request) => run(quire, Fields.ofBody(request.body, known), request),
});

const NO_VALUES: PathValues = {
  topic: "",
  group: "",
  schedule: "",
  transaction: "",
  connection: "",
  token: "",
  partition: 0,
  offset: 0,
  nodeId: 0,
};
const isNumber = (name: string): boolean => typeof NO_VALUES[name as keyof PathValues] === "number";

const wholeNumber = (name: string, text: string): number => {
  const number = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  return Number.isSafeInteger(number) ? number : refuseField(name, text, "use a whole number of 0 or more");
};

/** @throws HttpError 400 */
function valuesOf(parameters: Readonly<Record<string, string>>): PathValues {
  const values: PathValues & Record<string, unknown> = { ...NO_VALUES };
  for (const [name, text] of Object.entries(parameters)) {
    if (text.includes("/"))
      throw new HttpError(
        400,
        `${JSON.stringify(text.slice(0, 100))} in the path contains a slash; no name can have one`,
      );
    values[name] = isNumber(name) ? wholeNumber(name, text) : text;
  }
  return values;
}

export function routerOf<Found extends Pick<Route, "path" | "kind">>(routes: readonly Found[]): Router<Found> {
  const router = new Router<Found>();
  for (const route of routes) router.add(route.kind.endsWith("change") ? "POST" : "GET", route.path, route);
  return router;
}

/** Finds the route of a request. @throws HttpError 400, 404, 405 */
export function findRoute<Found>(
  router: Router<Found>,
  method: string,
  path: string,
  missing = "the console has no such address",
): { readonly route: Found; readonly values: PathValues } {
  // A final slash usually means an unset variable, so the shorter path is not meant.
  if (path.endsWith("/")) throw new HttpError(404, missing);
  const match = router.find(method, path);
  if (match.kind === "found") return { route: match.route, values: valuesOf(match.parameters) };
  if (match.kind === "undecodable")
    throw new HttpError(400, `the path has the invalid encoding ${JSON.stringify(match.segment.slice(0, 100))}`);
  if (match.allowed.length > 0) throw new HttpError(405, `this address does not accept ${method}`);
  throw new HttpError(404, missing);
}
