import { addRoute, createRouter, findRoute } from "rou3";

export type RouteMatch<Route> =
  | { readonly kind: "found"; readonly route: Route; readonly parameters: Readonly<Record<string, string>> }
  /** `allowed` lists the methods that the path has. Without any, the path is unknown. */
  | { readonly kind: "missing"; readonly allowed: readonly string[] }
  /** The segment is not percent-encoded UTF-8. */
  | { readonly kind: "undecodable"; readonly segment: string };

/**
 * Finds the route of an HTTP request. A pattern such as `/queues/:vhost/:name?` has parameters, which are not empty and
 * may contain `%2F`. A fixed segment takes precedence over a parameter, and one final slash is ignored. `.` and `..`
 * are not resolved, because they are valid names in AMQP.
 */
export class Router<Route> {
  readonly #tree = createRouter<Route>();
  readonly #methods = new Set<string>();

  add(method: string, pattern: string, route: Route): void {
    addRoute(this.#tree, method, pattern, route);
    this.#methods.add(method);
  }

  /** @param path as in the request, without its query */
  find(method: string, path: string): RouteMatch<Route> {
    if (!path.startsWith("/")) return { kind: "missing", allowed: [] };
    const found = findRoute(this.#tree, method, path);
    if (found === undefined)
      return { kind: "missing", allowed: [...this.#methods].filter((each) => findRoute(this.#tree, each, path)) };
    const parameters: Record<string, string> = {};
    for (const [name, segment] of Object.entries(found.params ?? {})) {
      try {
        parameters[name] = decodeURIComponent(segment);
      } catch {
        return { kind: "undecodable", segment };
      }
    }
    return { kind: "found", route: found.data, parameters };
  }
}
