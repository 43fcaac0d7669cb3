import { FrameType } from "../../../../src/protocols/amqp/listener/codec/frames.ts";
import type { MethodKind } from "../../../../src/protocols/amqp/listener/codec/methods.ts";
import { fieldOf } from "../../../../src/protocols/amqp/model/field-table.ts";
import { jsonOfField } from "../../../../src/protocols/amqp/model/table-json.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { World } from "../../../simulation/kernel/world.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import type { SocketLife } from "../../../simulation/run/sim-client.ts";
import { Closed, type Fields, frameOf, RawClient, type Received } from "../support/raw-client.ts";
import type { AmqpHistory, Delivery } from "./amqp-history.ts";
import type { AmqpPlan } from "./amqp-plan.ts";
import type { BrokerContacts } from "./broker-contacts.ts";

/** In the phase `draining`, clients publish nothing and acknowledge everything. In `idle`, they have no connections. */
export type Phase = "working" | "draining" | "idle";

/** What a connection needs. */
export interface SessionContext {
  readonly world: World;
  readonly brokers: readonly SimBroker[];
  readonly plan: Pick<AmqpPlan, "sessionMs" | "heartbeatSeconds">;
  readonly history: AmqpHistory;
  readonly random: RandomStream;
  readonly life: SocketLife;
  phase(): Phase;
  /** Returns a new name that begins with that of the client. */
  newName(): string;
}

/** What one process of an AMQP client knows. */
export interface AmqpContext extends SessionContext {
  readonly plan: AmqpPlan;
  readonly contacts: BrokerContacts;
  /** Counts a delivery from a leader other than that of the channel's previous delivery. */
  countFailover(): void;
  /** May kill a leader that has just sent a first delivery. */
  aimAt(leader: SimBroker): void;
}

export const CHANNEL = 1;
const PORT = 5672;
const HEARTBEAT = frameOf(FrameType.heartbeat, 0, Buffer.alloc(0));
/** A fault may cause a stopping broker, a lack of resources, and trouble in the cluster. */
const FAULT_CODES: readonly number[] = [320, 506, 541];
/** The errors of a channel that a fault or another client may cause. */
const CHANNEL_ERRORS = /^405 |^404 .*'(amq\.gen-|passing-|lock)|^406 .*(partial tx completion|taken back|lease)/i;

/** A connection with one channel, and with heartbeats. It ends when the broker closes either. */
export class AmqpSession {
  readonly name: string;
  readonly broker: SimBroker;
  readonly client: RawClient;
  /** Gets the deliveries and confirms. */
  onMethod: (received: Received) => void = () => {};
  /** Whether the client has sent its close, after which it may send nothing else. */
  isClosing = false;
  readonly #context: SessionContext;
  readonly #endMs: number;
  #closed: Closed | undefined;

  private constructor(context: SessionContext) {
    const { world, brokers, random, life, plan } = context;
    this.#context = context;
    // A load balancer drops a broker that stays silent. Clients would otherwise rarely meet while most brokers do.
    const answering = brokers.filter(
      ({ isOff, lastingFault }) => !isOff && lastingFault !== "paused" && lastingFault !== "without power",
    );
    this.broker = random.pick(answering.length > 0 ? answering : brokers) as SimBroker;
    this.name = `${context.newName()}@${this.broker.machine.name}`;
    this.#endMs = world.nowMs + random.between(0, 2 * plan.sessionMs);
    this.client = new RawClient(life.connectSocket(`${this.broker.machine.name}:${PORT}`));
    this.client.onMethod = (received) => this.#received(received);
    this.#keepAlive();
  }

  /** Runs `use` with a connection to any broker, and drops the connection afterwards. */
  static async run(context: SessionContext, use: (session: AmqpSession) => Promise<void>): Promise<void> {
    const session = new AmqpSession(context);
    try {
      await session.client.open({ heartbeat: context.plan.heartbeatSeconds });
      await session.call("channel.open");
      await use(session);
    } catch (thrown) {
      if (!(thrown instanceof Closed)) throw thrown;
    } finally {
      session.client.close();
    }
  }

  get isOpen(): boolean {
    return this.#closed === undefined && !this.client.socket.destroyed;
  }

  /** Whether the client should go on with this connection. */
  get isWanted(): boolean {
    return this.isOpen && this.#context.world.nowMs < this.#endMs && this.#context.phase() !== "idle";
  }

  send<Kind extends MethodKind>(kind: Kind, fields: Fields<Kind> = {}): void {
    this.client.send(CHANNEL, kind, fields);
  }

  /** @throws Closed */
  call<Kind extends MethodKind>(kind: Kind, fields: Fields<Kind> = {}): Promise<Received<`${Kind}-ok` & MethodKind>> {
    return this.client.call(CHANNEL, kind, fields);
  }

  /** Closes the channel or the connection. @throws Closed if the broker has closed it first */
  async close(): Promise<void> {
    this.isClosing = true;
    if (this.#context.random.oneIn(2)) await this.call("channel.close");
    else await this.client.call(0, "connection.close");
    if (this.#closed !== undefined) throw this.#closed;
  }

  record(
    queue: string,
    { redelivered, content }: Received<"basic.deliver" | "basic.get-ok">,
    askedMs: number,
  ): Delivery {
    const { world, history } = this.#context;
    const deaths = fieldOf(content?.properties.headers, "x-death");
    const [death] = deaths === undefined ? [] : (jsonOfField(deaths) as NonNullable<Delivery["death"]>[]);
    const message = { id: content?.properties.messageId ?? "", body: String(content?.body), ...(death && { death }) };
    const delivery: Delivery = { ...message, queue, session: this.name, redelivered, askedMs, receivedMs: world.nowMs };
    history.deliveries.push(delivery);
    return delivery;
  }

  #received(received: Received): boolean {
    const { world } = this.#context;
    world.log(this.name, () => `${received.kind} ${received.content?.properties.messageId ?? ""}`);
    if (received.kind === "connection.close" || received.kind === "channel.close") this.#closedBy(new Closed(received));
    if (!["basic.deliver", "basic.ack", "basic.nack", "basic.cancel"].includes(received.kind)) return false;
    this.onMethod(received);
    return true;
  }

  #closedBy(closed: Closed): void {
    const { world } = this.#context;
    this.#closed ??= closed;
    world.log(this.name, () => closed.message);
    if (FAULT_CODES.includes(closed.replyCode) || CHANNEL_ERRORS.test(closed.message)) return;
    this.#context.history.wrongCloses.push({ session: this.name, error: closed.message });
  }

  #keepAlive(): void {
    const { client } = this;
    const { life, plan } = this.#context;
    let [bytesRead, silent] = [0, 0];
    const timer = life.process.clock.every(plan.heartbeatSeconds * 500, () => {
      silent = client.socket.bytesRead === bytesRead ? silent + 1 : 0;
      ({ bytesRead } = client.socket);
      if (silent > 4) client.close();
      else client.write(HEARTBEAT);
    });
    client.socket.on("close", () => timer.cancel());
  }
}
