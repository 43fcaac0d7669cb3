/** The entry point `quiremq/nestjs`. */
export {
  QuireClientProxy,
  type QuireClientProxyOptions,
  QuireRecord,
  type QuireRecordOptions,
} from "./quire-client-proxy.ts";
export { QuireContext } from "./quire-context.ts";
export { QUIRE_TRANSPORT, QuireServer, type QuireServerOptions } from "./quire-server.ts";
