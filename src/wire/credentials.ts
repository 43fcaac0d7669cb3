/** Credentials without TLS. Servers always use them: `server-guard.ts` adds TLS below grpc-js. */
import { type ChannelCredentials, credentials, ServerCredentials } from "@grpc/grpc-js";

export const channelCredentials = (): ChannelCredentials => credentials.createInsecure();

export const serverCredentials = (): ServerCredentials => ServerCredentials.createInsecure();
