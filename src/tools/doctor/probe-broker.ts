import { lookup } from "node:dns/promises";
import { connect } from "node:net";
import * as grpc from "@grpc/grpc-js";
import { hostOf } from "../../base/address.ts";
import { toQuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { ProbeAnswer } from "../../core/cluster/formation/formation-types.ts";
import { probeAnswerFrom } from "../../core/links/formation-messages.ts";
import { peerService } from "../../core/links/peer-service.ts";
import { peerChannelOptions } from "../../wire/channel-options.ts";
import { fromGrpcError } from "../../wire/status.ts";
import type { Dial } from "../../wire/transport.ts";

const TIMEOUT_MS = 3_000;

/** The answer of a broker's port for other brokers, or the first step on the way there that has failed. */
export type Probe =
  | { readonly kind: "answer"; readonly answer: ProbeAnswer; readonly clockAheadMs: number | undefined }
  | { readonly kind: "name" | "connection" | "protocol"; readonly why: string };

export async function probeBroker(dial: Dial, address: string): Promise<Probe> {
  const unresolved = await whyUnresolved(address);
  if (unresolved !== undefined) return { kind: "name", why: unresolved };
  const unreachable = await whyUnreachable(address);
  if (unreachable !== undefined) return { kind: "connection", why: unreachable };
  try {
    return await ask(dial, address);
  } catch (thrown) {
    return { kind: "protocol", why: toQuireError(thrown).message };
  }
}

const plainHostOf = (address: string): string => hostOf(address).replace(/^\[|\]$/g, "");

/** Returns undefined if the host of the address resolves. */
export const whyUnresolved = (address: string): Promise<string | undefined> =>
  lookup(plainHostOf(address)).then(
    () => undefined,
    ({ code }: NodeJS.ErrnoException) => `the name ${hostOf(address)} does not resolve (${code})`,
  );

/** Returns undefined if the address accepts a connection. */
export function whyUnreachable(address: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({
      host: plainHostOf(address),
      port: Number(address.slice(address.lastIndexOf(":") + 1)),
      timeout: TIMEOUT_MS,
    });
    const end = (why?: string): void => {
      socket.destroy();
      resolve(why);
    };
    socket.on("connect", () => end());
    socket.on("timeout", () => end("no answer"));
    socket.on("error", ({ code, message }: NodeJS.ErrnoException) =>
      end(code === "ECONNREFUSED" ? "nothing listens there" : (code ?? message)),
    );
  });
}

/**
 * The other broker's clock comes from the header `date`, which Node's HTTP/2 server adds to every response. It has
 * whole seconds.
 */
async function ask(dial: Dial, address: string): Promise<Probe> {
  const channel = dial(address, peerChannelOptions);
  const { path, requestSerialize, responseDeserialize } = peerService.Probe;
  let clockAheadMs: number | undefined;
  try {
    const response = await new Promise<ReturnType<typeof responseDeserialize>>((resolve, reject) => {
      const options = { deadline: systemClock.wallMs() + TIMEOUT_MS };
      const call = channel.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        {},
        new grpc.Metadata(),
        options,
        (error, value) => (value === undefined ? reject(error && fromGrpcError(error)) : resolve(value)),
      );
      call.on("metadata", (headers: grpc.Metadata) => {
        const dateMs = Date.parse(String(headers.get("date")[0]));
        if (!Number.isNaN(dateMs)) clockAheadMs = dateMs + 500 - systemClock.wallMs();
      });
    });
    return { kind: "answer", answer: probeAnswerFrom(response), clockAheadMs };
  } finally {
    channel.close();
  }
}
