/** Carries pipes of bytes as gRPC streams. */
import type { ServerDuplexStream } from "@grpc/grpc-js";
import type { OpenBytePipe, PipeRpc } from "../../base/byte-pipe.ts";
import { QuireError } from "../../base/errors.ts";
import type { BrokerStreams } from "../../wire/broker-streams.ts";
import type { BrokerInfo } from "../cluster/view.ts";
import { peerService, type RelayChunk } from "./peer-service.ts";

const pipeEnded = (): QuireError => new QuireError("BROKER_UNREACHABLE", "the other broker has ended the stream");

/** Both directions carry large messages, so `streams` needs a small window (src/wire/README.md, "One direction"). */
export const dialledPipe =
  (streams: Pick<BrokerStreams<BrokerInfo>, "open">, to: BrokerInfo, method: PipeRpc): OpenBytePipe =>
  (events) => {
    const stream = streams.open(to, peerService[method], {
      receive: ({ data }) => events.receive(data),
      ended: (error) => events.ended(error ?? pipeEnded()),
    });
    return { send: (data, sent) => stream.send({ data }, sent), close: () => stream.cancel() };
  };

export const acceptedPipe =
  (call: ServerDuplexStream<RelayChunk, Partial<RelayChunk>>): OpenBytePipe =>
  (events) => {
    let isOpen = true;
    const close = (): void => {
      if (isOpen) call.end();
      isOpen = false;
    };
    const end = (): void => {
      if (!isOpen) return;
      close();
      events.ended(pipeEnded());
    };
    call.on("data", ({ data }: RelayChunk) => isOpen && events.receive(data));
    for (const event of ["cancelled", "end", "error", "close"]) call.on(event, end);
    return { send: (data, sent) => void (isOpen && call.write({ data }, sent)), close };
  };
