/** The input of a route, and the matching of paths to routes. */

import type { Permission } from "../../../../base/access/access.ts";
import { Router } from "../../../../base/router.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { shown } from "../../../../base/shown.ts";
import type { ListenerPort } from "../../../../server/listener/listener.ts";
import type { LocalConnections } from "../../../../server/routing/connections.ts";
import type { Statistics } from "../../../../server/statistics/statistics.ts";
import { type FileEntry, type ListName, readDefinitions } from "../../model/definitions-file.ts";
import type { AmqpName } from "../../model/topology.ts";
import type { AmqpRouting } from "../../service/amqp-routing.ts";
import type { TopologyCall } from "../../service/topology-port.ts";
import { type Answer, badRequest, HttpProblem, notFound } from "./http-problem.ts";

export interface ManagedBroker {
  readonly routing: AmqpRouting;
  readonly statistics: Pick<Statistics, "cluster">;
  readonly connections: LocalConnections;
  /** The ports of AMQP and of this API. */
  readonly ports: readonly Pick<ListenerPort, "name" | "listen">[];
  /** `version` is the one that AMQP clients see, and `release` that of Quire. */
  readonly about: { readonly product: string; readonly version: string; readonly release: string };
}

export interface ApiRequest extends ManagedBroker, TopologyCall {
  readonly user: string;
  /** Undefined if the path has none. The caller may describe it. */
  readonly vhost: string | undefined;
  /** The parameters `:vhost` and `:name`. */
  readonly at: AmqpName;
  readonly parameters: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  readonly body: Readonly<Record<string, unknown>>;
}

/** By method and path, such as `GET queues/:vhost/:name`. A final `?` makes the last parameter optional. */
export type Routes = Readonly<Record<string, (request: ApiRequest) => Answer | Promise<Answer>>>;

interface NamedRoute {
  readonly name: string;
  readonly handle: Routes[string];
}

export interface FoundRoute extends NamedRoute {
  readonly parameters: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
}

export function routerOf(routes: Routes): Router<NamedRoute> {
  const router = new Router<NamedRoute>();
  for (const [name, handle] of Object.entries(routes)) {
    const [method = "", pattern] = name.split(" ");
    router.add(method, `/api/${pattern}`, { name, handle });
  }
  return router;
}

/** @throws HttpProblem */
export function findRoute(router: Router<NamedRoute>, method: string, url: string): FoundRoute {
  const [path = "", ...search] = url.split("?");
  const match = router.find(method === "HEAD" ? "GET" : method, path);
  if (match.kind === "found")
    return { ...match.route, parameters: match.parameters, query: new URLSearchParams(search.join("?")) };
  if (match.kind === "undecodable")
    throw badRequest(`${shown(match.segment)} in the path is not percent-encoded UTF-8`);
  const problem = `Quire does not serve ${method} ${shown(path)}; its manual lists the served part of RabbitMQ's management API`;
  throw match.allowed.length === 0
    ? notFound(problem)
    : new HttpProblem(405, problem, { allow: match.allowed.join(", ") });
}

/**
 * Reads the object in a request's body, which has the fields of its entry in a file of definitions.
 *
 * @throws QuireError INVALID_FIELD
 */
export const entryOf = <List extends ListName>(list: List, json: object): FileEntry<List> =>
  readDefinitions({ [list]: [json] })[list][0] as FileEntry<List>;

export function oneOf<const Choice extends string>(field: string, value: unknown, choices: readonly Choice[]): Choice {
  const choice = choices.find((each) => each === value);
  if (choice === undefined) throw badRequest(`${field} must be one of ${choices.join(", ")}`);
  return choice;
}

export const DESCRIBE_CLUSTER: Permission = { operation: "describe", resource: "cluster", name: "" };
export const ALTER_CLUSTER: Permission = { operation: "alter", resource: "cluster", name: "" };

export const may = ({ call }: ApiRequest, permission: Permission): boolean =>
  call.permissions?.allows(permission) ?? true;

export const laneOf = ({ routing, call }: ApiRequest): Lane => routing.scheduler.of(call);
