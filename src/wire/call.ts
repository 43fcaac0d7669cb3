/** Calls gRPC methods with typed messages. A channel is not bound to one service. */
import * as grpc from "@grpc/grpc-js";
import { onAbort } from "../base/on-abort.ts";
import type { Init } from "./messages/messages.ts";
import type { BidiMethod, ServerStreamMethod, UnaryMethod } from "./method.ts";
import { fromGrpcError } from "./status.ts";
import type { RpcClient } from "./transport.ts";

export interface CallOptions {
  /**
   * The time at which the call fails with DEADLINE, in milliseconds since 1970 by the system clock. Default: no
   * deadline.
   */
  readonly deadline?: number;
  readonly metadata?: grpc.Metadata;
  readonly signal?: AbortSignal;
}

/**
 * Sends one request and returns the response.
 *
 * @throws QuireError from `fromGrpcError` if the call fails; a plain `Error` if the channel is already closed
 */
export function callUnary<Request, Response>(
  client: RpcClient,
  method: UnaryMethod<Request, Response>,
  request: Init<Request>,
  options: CallOptions = {},
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const { signal } = options;
    const done = (error: grpc.ServiceError | null, response?: Response): void => {
      stopListening();
      if (error !== null) reject(fromGrpcError(error));
      else resolve(response as Response);
    };
    const call = client.makeUnaryRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      request,
      options.metadata ?? new grpc.Metadata(),
      callOptions(options),
      done,
    );
    const cancel = (): void => call.cancel();
    const stopListening = signal === undefined ? () => {} : onAbort(signal, cancel);
    if (signal?.aborted === true) cancel();
  });
}

/**
 * Opens a bidirectional stream. Its `error` event has a `grpc.ServiceError`, which `fromGrpcError` converts to a
 * `QuireError`.
 */
export function openBidi<Request, Response>(
  client: RpcClient,
  method: BidiMethod<Request, Response>,
  options: Omit<CallOptions, "signal"> = {},
): grpc.ClientDuplexStream<Init<Request>, Response> {
  return client.makeBidiStreamRequest(
    method.path,
    method.requestSerialize,
    method.responseDeserialize,
    options.metadata ?? new grpc.Metadata(),
    callOptions(options),
  );
}

/**
 * Sends one request and returns the stream of responses. Its `error` event has a `grpc.ServiceError`, which
 * `fromGrpcError` converts to a `QuireError`.
 */
export function openServerStream<Request, Response>(
  client: RpcClient,
  method: ServerStreamMethod<Request, Response>,
  request: Init<Request>,
  options: Omit<CallOptions, "signal"> = {},
): grpc.ClientReadableStream<Response> {
  return client.makeServerStreamRequest(
    method.path,
    method.requestSerialize,
    method.responseDeserialize,
    request,
    options.metadata ?? new grpc.Metadata(),
    callOptions(options),
  );
}

function callOptions(options: Pick<CallOptions, "deadline">): grpc.CallOptions {
  return options.deadline === undefined ? {} : { deadline: options.deadline };
}
