import { InvariantError } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { retryDelayMs } from "../../../base/retry.ts";
import { awaitView } from "../../../server/routing/await-view.ts";
import type { MqttRouting } from "./mqtt-routing.ts";

const DELAYS = { retryDelayMsMin: 20, retryDelayMsMax: 500 };
/** After about half a minute at the earliest, so that no election is logged. */
const LOGGED_FAILURE = 80;

/** Returns an expected failure, and throws a bug again, which stops the process. */
export function expected(thrown: unknown): QuireError {
  if (thrown instanceof QuireError && !(thrown.cause instanceof InvariantError)) return thrown;
  throw thrown;
}

/** Waits before the next attempt. A change of the view ends the pause, because it may name a new leader. */
export const pauseAfter = (routing: MqttRouting, failures: number, signal: AbortSignal): Promise<void> =>
  awaitView(routing, retryDelayMs(failures, DELAYS, routing.random), signal, () => true);

/** Repeats `attempt` until it succeeds. @throws QuireError the reason of the signal, or a failure that `isFinal` */
export async function retrying<T>(
  routing: MqttRouting,
  signal: AbortSignal,
  attempt: () => Promise<T>,
  isFinal?: (error: QuireError) => boolean,
): Promise<T> {
  for (let failures = 1; ; failures++) {
    signal.throwIfAborted();
    try {
      return await attempt();
    } catch (thrown) {
      const error = expected(thrown);
      if (isFinal?.(error)) throw error;
      if (failures === LOGGED_FAILURE)
        routing.mqttBroker.logger.warn(
          { reason: error.reason, why: error.message },
          "MQTT messages are held up; trying again",
        );
    }
    await pauseAfter(routing, failures, signal);
  }
}
