import type { Metadata } from "@grpc/grpc-js";
import type { Throttle } from "../../base/access/access.ts";
import type { Logger } from "../../base/ports.ts";
import { throttleInHeaders } from "../../wire/codecs/throttle.ts";
import type { Dial } from "../../wire/transport.ts";

/** A notice that a quota has delayed or refused a request of this client, or holds back records for it. */
export interface ThrottleEvent extends Throttle {
  /** The `host:port` of the broker. Each broker counts on its own. */
  readonly address: string;
}

interface ThrottleOptions {
  readonly onThrottle: ((event: ThrottleEvent) => void) | undefined;
  readonly logger: Logger;
}

const METHODS = ["makeUnaryRequest", "makeServerStreamRequest", "makeBidiStreamRequest"] as const;
type Deserialize = (bytes: Buffer) => { readonly throttle?: Throttle | null };

/** Returns a `dial` whose channels pass the notices in all response headers and messages to `onThrottle`. @internal */
export function throttleDial(dial: Dial, { onThrottle, logger }: ThrottleOptions): Dial {
  if (onThrottle === undefined) return dial;
  return (address, options, tls) => {
    const report = (throttle: Throttle | null | undefined): void => {
      if (throttle == null) return;
      // The program's function must not run inside a deserializer, where an exception would end the stream.
      Promise.resolve({ ...throttle, address })
        .then(onThrottle)
        .catch((error: unknown) => logger.error({ error }, "onThrottle has thrown an error"));
    };
    const channel = dial(address, options, tls);
    for (const name of METHODS) {
      const method = channel[name];
      Reflect.set(
        channel,
        name,
        (path: string, serialize: unknown, deserialize: Deserialize, ...rest: unknown[]): unknown => {
          const read: Deserialize = (bytes) => {
            const message = deserialize(bytes);
            report(message.throttle);
            return message;
          };
          const call: NodeJS.EventEmitter = Reflect.apply(method, channel, [path, serialize, read, ...rest]);
          return call.on("metadata", (headers: Metadata) => report(throttleInHeaders(headers)));
        },
      );
    }
    return channel;
  };
}
