import type { Dial } from "../../wire/transport.js";

/** The methods of a channel that begin network activity. */
const METHODS = ["ready", "makeUnaryRequest", "makeServerStreamRequest", "makeBidiStreamRequest"] as const;

/**
 * Returns a `dial` whose channels call these methods within `run`. There, the application's instrumentation of gRPC and
 * of the network creates no spans. They would otherwise flood the traces: a consumer commits ten times per second, and
 * a stream lasts for hours and then ends with an error.
 */
export function untracedDial(dial: Dial, run: <Result>(call: () => Result) => Result): Dial {
  return (address, options, tls) => {
    const channel = dial(address, options, tls);
    for (const name of METHODS) {
      const method = channel[name];
      Reflect.set(channel, name, (...values: unknown[]): unknown => run(() => Reflect.apply(method, channel, values)));
    }
    return channel;
  };
}
