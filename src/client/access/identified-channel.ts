import type { EventEmitter } from "node:events";
import type * as grpc from "@grpc/grpc-js";
import { GrpcStatus, type QuireError } from "../../base/errors.ts";
import { fromGrpcError } from "../../wire/status.ts";
import type { Channel, RpcClient } from "../../wire/transport.ts";
import type { Credentials } from "./credentials.ts";
import { PassingError } from "./refusal.ts";

/** Learns from one call whether the broker accepts its credential. */
interface Observer {
  onAnswer(): void;
  /** Returns the error that the caller gets. */
  onError(error: grpc.ServiceError): grpc.ServiceError | QuireError;
}

/**
 * Adds the client's credential and id to every call of `channel`. If a broker refuses a credential that can be
 * replaced, the call ends with a `PassingError` instead, so that callers repeat it like after any other interruption.
 * `fromGrpcError` returns such an error unchanged.
 *
 * @param onUnreachable called when a call ends with BROKER_UNREACHABLE
 */
export function identifiedChannel(
  channel: Channel,
  credentials: Credentials,
  clientId: string,
  onUnreachable?: () => void,
): RpcClient {
  const begin = (metadata: grpc.Metadata): Observer => {
    const { current: credential, isLastTry } = credentials;
    if (credential.header !== "") metadata.set("authorization", credential.header);
    if (clientId !== "") metadata.set("quire-client-id", clientId);
    let isAnswered = false;
    return {
      onAnswer: () => {
        // A stream outlives its revocation by some seconds, so only its first answer says something about the
        // credential.
        if (isAnswered) return;
        isAnswered = true;
        credential.state = "accepted";
        credential.lastTryUntilMs = 0;
      },
      onError: (thrown) => {
        const error = fromGrpcError(thrown);
        if (error.reason === "BROKER_UNREACHABLE") onUnreachable?.();
        if (thrown.code !== GrpcStatus.UNAUTHENTICATED) return thrown;
        credential.state = "refused";
        if (credential.header === "") return afterCertificateRefusal(channel, error);
        const isOutdated = error.reason === "CREDENTIALS_EXPIRED" || error.reason === "CREDENTIALS_REFUSED";
        const isFinal = isLastTry && credential.lastTryUntilMs !== 0;
        return isOutdated && credentials.isRenewable && !isFinal ? new PassingError(error) : error;
      },
    };
  };
  // `wire/call.ts` always passes metadata and options, so the positions of the arguments are fixed.
  const stream =
    (name: "makeServerStreamRequest" | "makeBidiStreamRequest") =>
    (...values: unknown[]): EventEmitter => {
      const observer = begin(values.at(-2) as grpc.Metadata);
      return observe(Reflect.apply(channel[name], channel, values), observer);
    };
  const makeUnaryRequest = (...values: unknown[]): grpc.ClientUnaryCall => {
    const done = values.pop() as (error: Error | null, response: unknown) => void;
    const observer = begin(values.at(-2) as grpc.Metadata);
    values.push((error: grpc.ServiceError | null, response: unknown) => {
      if (error === null) observer.onAnswer();
      done(error && observer.onError(error), response);
    });
    return Reflect.apply(channel.makeUnaryRequest, channel, values);
  };
  return {
    makeUnaryRequest,
    makeServerStreamRequest: stream("makeServerStreamRequest"),
    makeBidiStreamRequest: stream("makeBidiStreamRequest"),
  } as RpcClient;
}

function afterCertificateRefusal({ tls }: Channel, error: QuireError): QuireError {
  if (tls?.renewCertificate() === true) return new PassingError(error);
  // A broker completes the handshake with any certificate, because the calls may have another credential. Without
  // `tls.clientCaFile`, it asks for none.
  const isUnverified = error.reason === "CREDENTIALS_REQUIRED" || error.details["problem"] !== undefined;
  return (isUnverified ? tls?.certificateRefusal() : undefined) ?? error;
}

function observe(call: EventEmitter, observer: Observer): EventEmitter {
  const emit = call.emit.bind(call);
  call.emit = (event, ...values) => {
    if (event === "data") observer.onAnswer();
    return event === "error" ? emit(event, observer.onError(values[0])) : emit(event, ...values);
  };
  return call;
}
