import assert from "node:assert/strict";
import type { QuireError } from "../../../../../src/base/errors.ts";
import { KIB } from "../../../../../src/base/limits.ts";
import { NO_CHANGE } from "../../../../../src/core/cluster/metadata/metadata-section.ts";
import { AmqpListener } from "../../../../../src/protocols/amqp/listener/amqp-listener.ts";
import type {
  ChannelParts,
  ChannelPort,
  Handled,
} from "../../../../../src/protocols/amqp/listener/channel/channel-port.ts";
import type { Method } from "../../../../../src/protocols/amqp/listener/codec/methods.ts";
import type { AmqpMessage } from "../../../../../src/protocols/amqp/model/message.ts";
import type { AmqpRouting } from "../../../../../src/protocols/amqp/service/amqp-routing.ts";
import { ListedChannels } from "../../../../../src/protocols/amqp/service/listed-channels.ts";
import type { AmqpChange, AmqpMetadataChange } from "../../../../../src/protocols/amqp/state/amqp-info.ts";
import type { ClientGuards } from "../../../../../src/server/listener/client-guards.ts";
import { ClientSession } from "../../../../../src/server/listener/client-session.ts";
import type { ListenerLimits } from "../../../../../src/server/listener/listener-limits.ts";
import type { ListenSockets } from "../../../../../src/server/listener/socket-port.ts";
import { SocketServer } from "../../../../../src/server/listener/socket-server.ts";
import type { ConnectionSecurity } from "../../../../../src/wire/tls/connection-security.ts";
import { guardsFixture } from "../../../../server/listener/guards-fixture.ts";
import { TestNetwork } from "../../../../simulation/network/test-network.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";
import { recordingLogger } from "../../../../support/recording-logger.ts";
import { Closed, methodOf, type OpenOptions, RawClient } from "../../support/raw-client.ts";

export interface SceneOptions {
  /** Default: no logins. */
  readonly guards?: Partial<ClientGuards>;
  readonly limits?: Partial<ListenerLimits>;
  readonly security?: Partial<ConnectionSecurity>;
}

export function gate(): { readonly promise: Promise<void>; open(): void } {
  const { promise, resolve: open } = Promise.withResolvers<void>();
  return { promise, open };
}

/**
 * A listener on the simulated network, whose channels have parts that only record what they get. The broker's clock
 * moves only with `tick`.
 */
export class ListenerScene {
  readonly net = new TestNetwork(1, { windowBytes: 256 * KIB });
  readonly fixture: ReturnType<typeof guardsFixture>["fixture"];
  readonly guards: ClientGuards;
  readonly sockets: SocketServer;
  readonly listener: AmqpListener;
  readonly vhosts = new Set(["/"]);
  readonly warnings: string[] = [];
  /** Such as `1 queue.declare`, `1 publish KEY`, `1 close` and `exclusive queues end`. */
  readonly events: string[] = [];
  readonly messages: AmqpMessage[] = [];
  /** In the order in which they were opened. */
  readonly ports: ChannelPort[] = [];
  /** What the parts wait for before they have settled. */
  written: Promise<void> | undefined;
  evict: (why: QuireError) => void = () => {};
  /** Reports changes of the metadata to the listener. */
  changed: (changes: readonly AmqpChange[]) => void = () => {};
  /** Runs after an event is recorded, and gives the result of the part. */
  onEvent: (event: string, port: ChannelPort) => Handled = () => undefined;

  private constructor({
    guards: overrides = { logins: undefined, isRequired: false },
    limits = {},
    security,
  }: SceneOptions) {
    const { fixture, guards } = guardsFixture(overrides);
    const { clock, metrics } = fixture;
    clock.soon = (run) => this.net.server.process.clock.soon(run);
    const logger = recordingLogger(this.warnings);
    const hasVhost = (vhost: string): boolean => this.vhosts.has(vhost);
    const watchMetadata = (changed: (change: AmqpMetadataChange) => void) => {
      this.changed = (amqp) => changed({ ...NO_CHANGE, amqp });
      return () => {};
    };
    const section = () => ({ vhosts: new Map([...this.vhosts].map((vhost) => [vhost, {}])) });
    const view = { ready: true, clusterId: "cluster", section, watchMetadata };
    const listenSockets: ListenSockets = (options) =>
      this.net.server.ports.listenSockets({
        ...options,
        accept: (socket, peer) => options.accept(socket, { ...peer, security: { ...peer.security, ...security } }),
      });
    const openConnection = (_id: string, evict: (why: QuireError) => void) => {
      this.evict = evict;
      return { end: async () => void this.events.push("exclusive queues end") };
    };
    const amqp = {
      topology: { hasVhost, catchUp: () => undefined },
      temporary: { openConnection, channels: new ListedChannels() },
      limits: { toConnect: () => undefined, toOpenChannel: () => undefined },
    };
    const routing = { view, clock, random: { uuid: () => "id" }, amqp } as unknown as AmqpRouting;
    this.fixture = fixture;
    this.guards = guards;
    this.sockets = new SocketServer({
      lane: immediateLane,
      listenSockets,
      tls: undefined,
      view,
      clock,
      metrics,
      limits,
      logger,
      openSession: (options) => new ClientSession(guards, clock, options),
    });
    this.listener = new AmqpListener({
      ...{
        routing,
        logger,
        metrics,
        sockets: this.sockets,
        settings: { product: "Quire", version: "4.2.0" },
      },
      port: { name: "amqp", title: "AMQP", listen: "server:5672", advertise: "" },
      createParts: (port) => this.#partsOf(port),
    });
  }

  static async start(options: SceneOptions = {}): Promise<ListenerScene> {
    const scene = new ListenerScene(options);
    await scene.listener.start();
    return scene;
  }

  get connections(): number {
    return this.sockets.listeners.get("amqp")?.connections ?? 0;
  }

  /** The port of the newest channel. */
  get port(): ChannelPort {
    return this.ports.at(-1) ?? assert.fail("a channel is open");
  }

  dial(): RawClient {
    return new RawClient(this.net.client.ports.connectSocket("server:5672"));
  }

  /** Returns a client whose first channels are open. */
  async connect({ channels = 1, ...options }: OpenOptions & { readonly channels?: number } = {}): Promise<RawClient> {
    const client = this.dial();
    await this.net.until(client.open(options));
    for (let id = 1; id <= channels; id++) await this.net.until(client.call(id, "channel.open"));
    return client;
  }

  /** Lets the network deliver all that it can. */
  settle(): Promise<void> {
    return this.net.pass(2_000);
  }

  async tick(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      await this.settle();
      this.fixture.clock.advance(1_000);
    }
    await this.settle();
  }

  /**
   * Returns the code and the text with which the broker ends `work`. The clock moves, because a refused login is
   * delayed.
   */
  async refusalOf(work: Promise<unknown>): Promise<string> {
    let outcome: unknown;
    work.then(
      () => (outcome = "no refusal"),
      (error: unknown) => (outcome = error),
    );
    await this.settle();
    for (let second = 0; outcome === undefined && second < 5; second++) await this.tick(1);
    return outcome instanceof Closed ? outcome.message : assert.fail(String(outcome));
  }

  closes(reason: string): number {
    return this.fixture.metrics.count("quire_connections_closed_total", { protocol: "amqp", reason });
  }

  #partsOf(port: ChannelPort): ChannelParts {
    this.ports.push(port);
    const record = (what: string): Handled => {
      this.events.push(`${port.id} ${what}`);
      return this.onEvent(`${port.id} ${what}`, port);
    };
    const handle = ({ kind }: Method): Handled => {
      const reply = (): undefined => void (kind === "queue.declare" && port.send(methodOf("queue.declare-ok")));
      return record(kind)?.then(reply) ?? reply();
    };
    const publish = (_method: Method, message: AmqpMessage): Handled => {
      this.messages.push(message);
      return record(`publish ${message.routingKey}`);
    };
    const consuming = { handle, drained: () => void record("drained") } as unknown as ChannelParts["consuming"];
    return {
      declaring: { handle },
      consuming,
      publishing: {
        status: { confirms: false, isTransactional: false, unconfirmed: 0 },
        handle,
        publish,
        settled: () => this.written,
        close: () => record("close"),
      },
    };
  }
}

export const kindsOf = ({ received }: RawClient): string[] => received.map(({ channel, kind }) => `${channel} ${kind}`);
