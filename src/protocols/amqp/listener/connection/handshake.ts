import { QuireError } from "../../../../base/errors.ts";
import type { ClientSession } from "../../../../server/listener/client-session.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { onVhost } from "../../model/amqp-permissions.ts";
import { vhostNotFound } from "../../model/amqp-refusals.ts";
import { type FieldTable, fieldOf } from "../../model/field-table.ts";
import type { Method } from "../codec/methods.ts";
import { AmqpException } from "../reply-codes.ts";
import type { AmqpEdge } from "./amqp-edge.ts";
import { logIn, mechanismsOf } from "./log-in.ts";

/** The properties that a client has announced. They contain no slices of read buffers. */
export interface ClientFacts {
  readonly capabilities: ReadonlySet<string>;
  readonly clientProduct: string;
  /** The property `connection_name`. */
  readonly clientId: string;
}

export type Tuning = Omit<Method<"connection.tune">, "kind">;

export interface HandshakeOptions {
  readonly edge: AmqpEdge;
  readonly session: ClientSession;
  send(method: Method): void;
  tuned(tuning: Tuning): void;
  opened(agreed: Agreed): void;
}

export interface Agreed extends ClientFacts, Tuning {
  readonly user: string;
  readonly vhost: string;
}

const OFFER: Tuning = {
  channelMax: amqpLimits.channels,
  frameMax: amqpLimits.frameBytes,
  heartbeat: amqpLimits.heartbeatMs / 1_000,
};

/** The steps from `connection.start` to `connection.open`. */
export class Handshake {
  /** Undefined before `connection.start-ok`. */
  client: ClientFacts | undefined;
  readonly #options: HandshakeOptions;
  #user: string | undefined;
  #tuning: Tuning | undefined;

  constructor(options: HandshakeOptions) {
    this.#options = options;
  }

  /** @throws AmqpException if the client could only send its password in the clear, to have it refused */
  start(): void {
    const { edge, session, send } = this.#options;
    const { login } = session;
    const refusal = login.isStranger ? login.secretRefusal("") : undefined;
    if (refusal !== undefined) throw new AmqpException("ACCESS_REFUSED", refusal.message);
    const mechanisms = Buffer.from(mechanismsOf(login));
    const locales = Buffer.from("en_US");
    send({
      kind: "connection.start",
      versionMajor: 0,
      versionMinor: 9,
      serverProperties: edge.serverProperties,
      mechanisms,
      locales,
    });
  }

  /** The next method must wait for the promise. @throws AmqpException, QuireError */
  receive(method: Method): Promise<void> | undefined {
    const client = this.client;
    const user = this.#user;
    const tuning = this.#tuning;
    if (client === undefined || user === undefined) return this.#logIn(expected("connection.start-ok", method));
    if (tuning !== undefined)
      return this.#open({ ...client, ...tuning, user, vhost: expected("connection.open", method).vhost });
    const { channelMax, frameMax, heartbeat } = expected("connection.tune-ok", method);
    this.#tuning = {
      channelMax: agreed("channelMax", channelMax, 1),
      frameMax: agreed("frameMax", frameMax, amqpLimits.frameBytesMin),
      heartbeat,
    };
    this.#options.tuned(this.#tuning);
    return undefined;
  }

  async #logIn(method: Method<"connection.start-ok">): Promise<void> {
    const { session, send } = this.#options;
    this.client = factsOf(method.clientProperties);
    this.#user = await logIn(session.login, method, this.client.clientId);
    send({ kind: "connection.tune", ...OFFER });
  }

  async #open(opened: Agreed): Promise<void> {
    const { edge, session } = this.#options;
    const { vhost, user, clientId } = opened;
    const { topology } = edge.routing.amqp;
    const call = session.call("connection.open", { clientId, timeoutMs: amqpLimits.requestMs });
    await call.require([onVhost("describe", vhost)])?.catch((thrown: unknown) => {
      throw thrown instanceof QuireError && thrown.reason === "PERMISSION_DENIED"
        ? vhostRefused(vhost, user, thrown)
        : thrown;
    });
    if (!topology.hasVhost(vhost)) await topology.catchUp(call);
    if (!topology.hasVhost(vhost)) throw vhostNotFound(vhost);
    const limited = edge.routing.amqp.limits.toConnect(opened);
    const refusal = limited && (await limited)();
    if (refusal !== undefined) throw new AmqpException("NOT_ALLOWED", refusal);
    this.#options.opened(opened);
  }
}

export const vhostRefused = (vhost: string, user: string, why: QuireError): AmqpException =>
  new AmqpException("NOT_ALLOWED", `access to vhost '${vhost}' refused for user '${user}': ${why.message}`);

function expected<Kind extends Method["kind"]>(kind: Kind, method: Method): Method<Kind> {
  if (method.kind !== kind)
    throw new AmqpException("CHANNEL_ERROR", `expected '${kind}', got '${method.kind}' instead`);
  return method as Method<Kind>;
}

/** With 0, the client has no limit of its own. */
function agreed(field: "channelMax" | "frameMax", value: number, min: number): number {
  const max = OFFER[field];
  if (value === 0) return max;
  if (value >= min && value <= max) return value;
  throw new AmqpException(
    "NOT_ALLOWED",
    `negotiated ${field.replace("Max", "_max")} = ${value} is not between ${min} and ${max}`,
  );
}

function factsOf(properties: FieldTable): ClientFacts {
  const textOf = (name: string): string => {
    const field = fieldOf(properties, name);
    return field?.type === "S" ? field.value.toString("utf8", 0, amqpLimits.nameBytes) : "";
  };
  const table = fieldOf(properties, "capabilities");
  const capabilities =
    table?.type === "F"
      ? table.value.flatMap(([name, field]) => (field.type === "t" && field.value ? [name] : []))
      : [];
  return { capabilities: new Set(capabilities), clientProduct: textOf("product"), clientId: textOf("connection_name") };
}
