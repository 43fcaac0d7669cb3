import { isDeepStrictEqual } from "node:util";
import { fieldAt } from "../field-at.ts";
import { HOME, type Request, type Step, verbOf } from "./step.ts";

/** What the generator knows. It follows RabbitMQ's answers, and predicts nothing. */
export class Model {
  /** The type of each queue in the client's virtual host. */
  queues = new Map<string, string>();
  /** A change that has just succeeded, and is worth reading back. */
  lastChange: Request | undefined;
  #made: Request[] = [];

  /** Returns the requests of this route that have succeeded, unless their objects were deleted by name. */
  made(route: string): Request[] {
    return this.#made.filter((each) => each.route === route);
  }

  get exchanges(): string[] {
    return this.made("PUT exchanges/:vhost/:name").flatMap(({ at: [vhost, name = ""] }) =>
      vhost === HOME ? name : [],
    );
  }

  answered(step: Step, answer: unknown): void {
    const queues = fieldAt(answer, "queues") as { name: string; type: string }[] | undefined;
    if (queues !== undefined) this.queues = new Map(queues.map(({ name, type }) => [name, type]));
    this.lastChange = undefined;
    if (step.kind !== "request" || verbOf(step) === "GET" || Number(fieldAt(answer, "status")) >= 300) return;
    this.lastChange = step;
    const route = step.route.replace("DELETE", "PUT");
    const isOwner = /^DELETE (vhosts|users)\//.test(step.route);
    if (isOwner) this.#made = this.#made.filter(({ at }) => !at.includes(step.at[0] ?? ""));
    if (verbOf(step) !== "POST")
      this.#made = this.#made.filter((each) => each.route !== route || !isDeepStrictEqual(each.at, step.at));
    if (verbOf(step) !== "DELETE") this.#made.push(step);
  }
}
