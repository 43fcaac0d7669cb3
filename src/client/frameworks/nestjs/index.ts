/** The entry point `quiremq/nestjs`. */
export {
  QuireClientProxy,
  type QuireClientProxyOptions,
  QuireRecord,
  type QuireRecordOptions,
} from "./quire-client-proxy.js";
export { QuireContext } from "./quire-context.js";
export { QUIRE_TRANSPORT, QuireServer, type QuireServerOptions } from "./quire-server.js";
