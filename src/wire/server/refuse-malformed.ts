import { ServerInterceptingCall, type ServerInterceptor } from "@grpc/grpc-js";
import { MalformedRequest } from "../method.ts";
import { toStatusObject } from "../status.ts";

/**
 * Answers with INVALID_ARGUMENT and the reason if a request cannot be decoded. Such a request does not reach a handler.
 */
export const refuseMalformed: ServerInterceptor = (_method, call) =>
  new ServerInterceptingCall(call, {
    start(next) {
      next({
        onReceiveMessage(message: unknown, pass) {
          if (message instanceof MalformedRequest) call.sendStatus(toStatusObject(message.error));
          else pass(message);
        },
      });
    },
  });
