import type { Content, Method } from "../../../../src/protocols/amqp/listener/codec/methods.ts";
import { MATCH } from "../renamed.ts";

export interface Request {
  readonly kind: "request";
  /** Such as `PUT queues/:vhost/:name`. */
  readonly route: string;
  /** The values of the route's parameters. */
  readonly at: readonly string[];
  readonly query?: string;
  /** A text is sent as it is. */
  readonly body?: unknown;
  /** `user:password`, if the caller is not `guest`. */
  readonly auth?: string;
  /** `every` escapes each byte of a name, and `few` only those that a path cannot have. */
  readonly escapes?: "every" | "few";
}

/** A method on the client's channel, which has confirms and a prefetch limit of 1. */
export interface Operation {
  readonly kind: "operation";
  readonly method: Method;
  readonly content?: Content;
}

/** A method on a new connection, because a channel of RabbitMQ remembers its permissions. */
export interface Visit extends Omit<Operation, "kind"> {
  readonly kind: "visit";
  readonly auth: string;
  readonly vhost: string;
}

export type Action = Request | Operation | Visit;

/** `node` is the broker that gets a request or a visit. */
export type Step = Action & { readonly node: number };

/** Long names are ASCII, because RabbitMQ fails when it shortens an error text that is not. */
const long = (name: string): string => name.padEnd(255, "_");

/** The virtual host of the client. It exists throughout. */
export const HOME = MATCH;
/** These exist only when a step has created them. */
export const OTHER_VHOSTS = [`${MATCH}/ä b+%`, long(`${MATCH}long`)] as const;
export const USERS = [`${MATCH}a`, `${MATCH}Ü b/+`] as const;
export const QUEUES = ["q0", "q1", "q/ü 2+%?#", long("q3")] as const;
export const EXCHANGES = ["x0", "x1", "x/ü 2+%?#", long("x3")] as const;

/** A fanout exchange for dead letters, and its queue. No generated policy matches the queue. */
export const DEAD = "dead";
export const WITNESS = "w";

/** In a path, each side replaces these with the names that its broker has chosen. */
export const CLIENT_CONNECTION = "<the client's connection>";
export const CLIENT_CHANNEL = `${CLIENT_CONNECTION} (1)`;
/** Followed by a routing key, it stands for the `properties_key` of the binding with that key. */
export const KEY_OF = "<the key of> ";

export const verbOf = ({ route }: Request): string => route.slice(0, route.indexOf(" "));
