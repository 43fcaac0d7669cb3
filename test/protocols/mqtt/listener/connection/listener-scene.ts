import assert from "node:assert/strict";
import type { QuireError } from "../../../../../src/base/errors.ts";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { systemClock } from "../../../../../src/base/system-ports.ts";
import type { MqttSettings } from "../../../../../src/protocols/mqtt/listener/connection/mqtt-edge.ts";
import { mqttListener } from "../../../../../src/protocols/mqtt/listener/mqtt-listener.ts";
import { type Message, NO_PROPERTIES, type StoredMessage } from "../../../../../src/protocols/mqtt/model/message.ts";
import type {
  Delivery,
  Session,
  SessionClient,
  SessionClosing,
  SessionRequest,
} from "../../../../../src/protocols/mqtt/service/session-port.ts";
import type { ClientGuards } from "../../../../../src/server/listener/client-guards.ts";
import { ClientSession } from "../../../../../src/server/listener/client-session.ts";
import type { SocketListener } from "../../../../../src/server/listener/listener.ts";
import type { ListenerLimits } from "../../../../../src/server/listener/listener-limits.ts";
import { listenNodeSockets } from "../../../../../src/server/listener/node-sockets.ts";
import type { ByteSocket, ListenSockets } from "../../../../../src/server/listener/socket-port.ts";
import { SocketServer } from "../../../../../src/server/listener/socket-server.ts";
import type { ConnectionSecurity } from "../../../../../src/wire/tls/connection-security.ts";
import { guardsFixture } from "../../../../server/listener/guards-fixture.ts";
import { TestNetwork } from "../../../../simulation/network/test-network.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";
import { recordingLogger } from "../../../../support/recording-logger.ts";
import { type ConnectOptions, RawClient } from "../../support/raw-client.ts";

export interface SceneOptions {
  /** Default: no logins. */
  readonly guards?: Partial<ClientGuards>;
  readonly limits?: Partial<ListenerLimits>;
  readonly settings?: Partial<MqttSettings>;
  readonly security?: Partial<ConnectionSecurity>;
  /** An address of the real network, in place of the simulated one. */
  readonly listen?: string;
}

const ADDRESS = "server:1883";
const SETTINGS: MqttSettings = {
  inflightMax: 64,
  queuedMax: 100,
  receiveMax: 1_024,
  packetBytesMax: MIB,
  sessionExpiryMsMax: 60_000,
  keepAliveMsMax: 0,
  origins: [],
};

export const deliveryOf = (message: Partial<StoredMessage> = {}, delivery: Partial<Delivery> = {}): Delivery => ({
  message: {
    name: "a/b",
    payload: Buffer.from("hi"),
    qos: 0,
    retain: false,
    properties: NO_PROPERTIES,
    clientId: "",
    offset: 0,
    timestampMs: 0,
    ...message,
  },
  ...{ qos: 0, retain: false, packetId: 0, isDuplicate: false, identifiers: [], expirySeconds: undefined },
  ...delivery,
});

type Finish = (refusal?: QuireError) => void;

/** A listener whose sessions only record what they get. Its periodic checks run only with `tick`. */
export class ListenerScene {
  readonly net = new TestNetwork(1, { windowBytes: 256 * KIB });
  readonly fixture: ReturnType<typeof guardsFixture>["fixture"];
  readonly sockets: SocketServer;
  readonly listener: SocketListener;
  readonly warnings: string[] = [];
  /** Such as `publish NAME`, `puback 1` and `close discard`. */
  readonly events: string[] = [];
  readonly messages: Message[] = [];
  readonly opened: { readonly request: SessionRequest; readonly client: SessionClient; closing?: SessionClosing }[] =
    [];
  /** The broker's ends. */
  readonly accepted: ByteSocket[] = [];
  backlog: Promise<void> | undefined;
  /** Decides when and how a call of a session ends. */
  onEvent: (event: string, finish: Finish) => void = (_, finish) => finish();

  private constructor({
    guards: overrides = { logins: undefined, isRequired: false },
    limits = {},
    settings,
    security,
    listen,
  }: SceneOptions) {
    const { fixture, guards } = guardsFixture(overrides);
    const { clock, metrics } = fixture;
    if (listen === undefined) clock.soon = (run) => this.net.server.process.clock.soon(run);
    const listenSockets: ListenSockets = (options) =>
      (listen === undefined ? this.net.server.ports.listenSockets : listenNodeSockets)({
        ...options,
        accept: (socket, peer) => {
          this.accepted.push(socket);
          options.accept(socket, { ...peer, security: { ...peer.security, ...security } });
        },
      });
    this.fixture = fixture;
    this.sockets = new SocketServer({
      lane: immediateLane,
      ...{
        listenSockets,
        clock,
        metrics,
        limits,
        tls: undefined,
        view: { ready: true },
        logger: recordingLogger(this.warnings),
      },
      openSession: (options) => new ClientSession(guards, clock, options),
    });
    this.listener = mqttListener({
      ...{
        sockets: this.sockets,
        settings: { ...SETTINGS, ...settings },
        hosts: [],
        random: { uuid: () => "1-2", below: () => 0 },
      },
      port: {
        name: "mqtt",
        title: "MQTT",
        listen: listen ?? ADDRESS,
        advertise: "",
        fleet: { connectionsMax: 10_000, anonymousUser: "" },
      },
      clock: listen === undefined ? this.net.server.process.clock : systemClock,
      sessions: {
        wire: { packetsIn: 0, packetsOut: 0, bytesIn: 0, bytesOut: 0 },
        storablePacketBytes: () => 2 * MIB,
        open: (request, client) => this.#open({ request, client }),
      },
    });
  }

  static async start(options: SceneOptions = {}): Promise<ListenerScene> {
    const scene = new ListenerScene(options);
    await scene.listener.start();
    return scene;
  }

  /** The newest session. */
  get last(): ListenerScene["opened"][number] {
    return this.opened.at(-1) ?? assert.fail("a session is open");
  }

  /** Leaves the calls with this beginning unfinished, and returns the list that collects them. */
  hold(beginning: string): Finish[] {
    const held: Finish[] = [];
    this.onEvent = (event, finish) => (event.startsWith(beginning) ? held.push(finish) : finish());
    return held;
  }

  dial(version: 4 | 5 = 5): RawClient {
    return new RawClient(this.net.client.ports.connectSocket(ADDRESS), version);
  }

  async connect(options: ConnectOptions = {}): Promise<RawClient> {
    const client = this.dial(options.protocolVersion === 4 ? 4 : 5);
    await this.net.until(client.connect(options));
    this.events.length = 0;
    return client;
  }

  /**
   * Sends packets, lets the network deliver all that it can, and takes what the client has received, such as
   * `puback 1 0x87` and `end`.
   */
  async exchange(client: RawClient, ...packets: Parameters<RawClient["send"]>): Promise<string[]> {
    client.send(...packets);
    await this.settle();
    const lines = client.received.splice(0).map((packet) => {
      const {
        reasonCode,
        returnCode,
        granted = [reasonCode ?? returnCode],
      } = packet as { reasonCode?: number; returnCode?: number; granted?: number[] };
      return [packet.cmd, packet.messageId, ...granted.map((code) => code && `0x${code.toString(16)}`)]
        .filter(Boolean)
        .join(" ");
    });
    return client.hasEnded ? [...lines, "end"] : lines;
  }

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

  /** Closes the port and all connections at once. */
  stop(): Promise<void> {
    const stopped = this.listener.stop(1);
    this.fixture.clock.advance(1);
    return stopped;
  }

  closes(reason: string): number {
    return this.fixture.metrics.count("quire_connections_closed_total", { protocol: "mqtt", reason });
  }

  async #open(opened: ListenerScene["opened"][number]): Promise<Session> {
    const record = (event: string, finish: Finish = () => {}): void => {
      assert.equal(opened.closing, undefined, `${event} follows the close`);
      this.events.push(event);
      this.onEvent(event, finish);
    };
    await new Promise<void>((resolve, reject) => record("open", (refusal) => (refusal ? reject(refusal) : resolve())));
    this.opened.push(opened);
    return {
      isPresent: !opened.request.cleanStart,
      start: () => record("start"),
      pinged() {},
      drained: () => record("drained"),
      backlog: () => this.backlog,
      publish: (message, _, done) => {
        this.messages.push(message);
        record(`publish ${message.name}`, done);
      },
      release: (packetId, done) => record(`release ${packetId}`, (refusal) => done(refusal === undefined)),
      acknowledge: (packet, packetId) => {
        record(`${packet} ${packetId}`);
        return packetId !== 404;
      },
      subscribe: (requests, done) => record("subscribe", (refusal) => done(requests.map(({ qos }) => refusal ?? qos))),
      unsubscribe: (filters, done) => record("unsubscribe", () => done(filters.map(() => false))),
      close: (closing) =>
        new Promise((resolve) => {
          record(`close ${closing.will}`, () => resolve());
          opened.closing = closing;
        }),
    };
  }
}
