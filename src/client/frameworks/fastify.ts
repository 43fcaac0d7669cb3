/** The entry point `quiremq/fastify`. It imports only types of Fastify. */
import type { FastifyInstance, FastifyPluginAsync, FastifyPluginCallback, RegisterOptions } from "fastify";
import type { Quire } from "../index.ts";
import { type ClientSource, openClient } from "./client-source.ts";

declare module "fastify" {
  interface FastifyInstance {
    /** The client of the plugin `quiremq/fastify`. */
    readonly quire: Quire;
  }
}

export type FastifyQuireOptions = ClientSource & {
  /** The path of a route that answers 200 while the client is ready, and otherwise 503. Default: no route. */
  readonly readinessPath?: string;
  /** The `timeoutMs` of `Quire.close`, in milliseconds. Default: that of `Quire.close`. */
  readonly closeTimeoutMs?: number;
};

/** Below Fastify's `pluginTimeout` of 10 s, whose error would not say what is wrong with the brokers. */
const CONNECT_TIMEOUT_MS = 8_000;

async function register(app: FastifyInstance, options: FastifyQuireOptions & RegisterOptions): Promise<void> {
  // Fastify passes its own options of `register` on, and `connect` refuses names that it does not know.
  const { readinessPath, closeTimeoutMs, prefix = "", logLevel, logSerializers, ...source } = options;
  const logger = app.log.child(
    { plugin: "quiremq" },
    { ...(logLevel && { level: logLevel }), ...(logSerializers && { serializers: logSerializers }) },
  );
  const { quire, close } = await openClient(source, { logger, connectTimeoutMs: CONNECT_TIMEOUT_MS });
  // Fastify runs these hooks after the last request, in reverse order. `preClose` would be too early for requests that
  // still send.
  app.addHook("onClose", () => close(closeTimeoutMs));
  app.decorate("quire", quire);
  if (readinessPath === undefined) return;
  const addRoute: FastifyPluginCallback = (scope, _options, done) => {
    scope.get(readinessPath, (_request, reply) => reply.code(quire.isReady ? 200 : 503).send({ state: quire.state }));
    done();
  };
  // Fastify applies a prefix only to a plugin with a scope of its own. A probe comes every few seconds, and would fill
  // the log.
  await app.register(addRoute, { prefix, logLevel: "warn" });
}

/**
 * Connects a client, offers it as `app.quire`, and closes it with the application. Other plugins can depend on the name
 * `quiremq`.
 */
export const fastifyQuire: FastifyPluginAsync<FastifyQuireOptions> = Object.assign(register, {
  // These are the two marks of `fastify-plugin`, which therefore need not be loaded. Without the first, `app.quire`
  // would be visible only inside of the plugin.
  [Symbol.for("skip-override")]: true,
  [Symbol.for("plugin-meta")]: { name: "quiremq" },
});
