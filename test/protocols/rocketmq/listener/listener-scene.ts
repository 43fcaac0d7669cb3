import assert from "node:assert/strict";
import { credentials } from "@grpc/grpc-js";
import { systemPorts } from "../../../../src/node/broker-ports.ts";
import { openBrokerTransport } from "../../../../src/node/broker-transport.ts";
import { resolve } from "../../../../src/node/settings.ts";
import type { RocketmqHandlers } from "../../../../src/protocols/rocketmq/listener/edge.ts";
import { rocketmqListener } from "../../../../src/protocols/rocketmq/listener/rocketmq-listener.ts";
import type { ClientGuards } from "../../../../src/server/listener/client-guards.ts";
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import { dialWith } from "../../../../src/wire/channel/grpc-channel.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { guardsFixture } from "../../../server/listener/guards-fixture.ts";
import { recordingLogger } from "../../../support/recording-logger.ts";
import { TcpProxy } from "../../../support/tcp-proxy.ts";
import { RawClient, type RawOptions } from "../support/raw-client.ts";

const CHANNEL = {
  ...clientChannelOptions,
  "grpc.use_local_subchannel_pool": 1,
  "grpc.ssl_target_name_override": "localhost",
};

interface SceneOptions {
  /** Default: no authentication. */
  readonly guards?: Partial<ClientGuards>;
  readonly flags?: Readonly<Record<string, string>>;
}

/** The listener on a real port, with the test's handlers and a clock that the test moves. */
export async function listenerScene(handlers: RocketmqHandlers, options: SceneOptions = {}) {
  const { fixture, guards, scheduler } = guardsFixture(options.guards ?? { logins: undefined });
  const { clock, metrics } = fixture;
  clock.wallMs = Date.now;
  const logger = recordingLogger([]);
  const view = { ready: true };
  const { config } = resolve({ flags: { "node-id": "1", ...options.flags } });
  const transport = await openBrokerTransport({ config, ports: { ...systemPorts, clock }, logger, metrics });
  const [number = assert.fail()] = await freePorts(1);
  const port = { name: "rocketmq", title: "RocketMQ", listen: `127.0.0.1:${number}`, advertise: "" };
  const parts = {
    port,
    routing: { clock, view, scheduler } as never,
    guards,
    logger,
    metrics,
    limits: { unaryCallsMax: 100, streamsMax: 100 },
  };
  const listener = rocketmqListener(
    { ...parts, createServer: transport.listenerServer(port.name) },
    {} as never,
    handlers,
  );
  await listener.start();
  const proxy = await TcpProxy.start(number);
  const clients: RawClient[] = [];
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> => (stopped ??= listener.stop(1));
  return {
    ...{ clock, metrics, view, guards, listener, proxy, stop, address: port.listen },
    /** With `tls`, it trusts any certificate, like the Java client. */
    raw({
      tls = false,
      address = port.listen,
      ...rest
    }: RawOptions & { tls?: boolean; address?: string } = {}): RawClient {
      const dial = dialWith(
        tls
          ? credentials.createSsl(Buffer.alloc(0), null, null, { rejectUnauthorized: false })
          : credentials.createInsecure(),
      );
      const client = new RawClient(dial(address, CHANNEL), clock, rest);
      clients.push(client);
      return client;
    },
    async [Symbol.asyncDispose](): Promise<void> {
      for (const client of clients) client.close();
      const ended = Promise.all([stop(), proxy.close()]);
      clock.advance(1);
      await ended;
      transport.close();
    },
  };
}
