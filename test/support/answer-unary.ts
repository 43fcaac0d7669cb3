import type * as grpc from "@grpc/grpc-js";
import { toServiceError } from "../../src/wire/status.ts";

/** Returns a handler that answers with the result or the error of `answer`. */
export const answerUnary =
  <Request, Response>(answer: (request: Request) => Response) =>
  (call: grpc.ServerUnaryCall<Request, Response>, callback: grpc.sendUnaryData<Response>): void => {
    try {
      callback(null, answer(call.request));
    } catch (error) {
      callback(toServiceError(error));
    }
  };
