import type { ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import type { Clock } from "../../base/ports.js";

interface IdleOptions {
  readonly clock: Clock;
  readonly periodMs: number;
  closed?(): void;
}

/**
 * Closes a connection that has had no call for a whole period. gRPC clients reconnect at their next call. After a
 * further period the socket is destroyed, because Node waits without a limit for the client to close its side, as does
 * the idle timeout of grpc-js.
 */
export function closeWhenIdle(
  session: ServerHttp2Session,
  socket: Socket,
  { clock, periodMs, closed }: IdleOptions,
): void {
  let calls = 0;
  let wasUsed = false;
  const ended = (): void => {
    calls -= 1;
    wasUsed = true;
  };
  session.on("stream", (stream) => {
    calls += 1;
    stream.on("close", ended);
  });
  const timer = clock.every(periodMs, () => {
    if (calls > 0 || wasUsed) wasUsed = false;
    else if (session.closed || session.destroyed) socket.destroy();
    else {
      closed?.();
      session.close();
    }
  });
  socket.once("close", () => timer.cancel());
}
