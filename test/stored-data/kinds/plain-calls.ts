import { status } from "@grpc/grpc-js";
import { until } from "../../support/until.ts";
import { type Message, PlainClient } from "../../system/plain-client.ts";
import type { Addresses } from "../addresses.ts";

const TRANSIENT: readonly status[] = [status.UNAVAILABLE, status.DEADLINE_EXCEEDED];

/** Calls single methods of the gRPC protocol, because a client cannot continue the work of an earlier process. */
export function plainCalls({ grpc }: Addresses) {
  const client = new PlainClient(grpc);
  return {
    /** Repeats the call after a transient failure. */
    async ask(method: string, request: object): Promise<Message> {
      let response: Message;
      await until(async () => {
        response = await client.ask(`quire.v1.${method}`, request).catch((error: { code: status }) => {
          if (!TRANSIENT.includes(error.code)) throw error;
        });
        return response !== undefined;
      }, `${method} succeeds`);
      return response;
    },
    [Symbol.dispose]: () => client.close(),
  };
}
