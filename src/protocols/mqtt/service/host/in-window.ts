import { QuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import type { CoordinatorLine } from "./coordinator-line.ts";

interface SessionChange {
  readonly call: Pick<SessionCall, "lane">;
  readonly line: Pick<CoordinatorLine, "isDown">;
  /** With a signal, the wait for the window ends when it is aborted, or after `mqttLimits.requestMs`. */
  readonly signal?: AbortSignal;
}

/**
 * Starts a change of a session when the scheduler's window has room. A fleet that reconnects would otherwise fill the
 * lines and the logs of the coordinators with seconds of work. A change whose coordinator is out of reach leaves the
 * window at once, so that it does not hold up the clients of the others.
 *
 * @throws QuireError THROTTLED, the reason of the signal, or the error of `start`
 */
export function inWindow<Result>(
  { clock, scheduler }: Pick<MqttRouting, "clock" | "scheduler">,
  { call, line, signal }: SessionChange,
  start: () => Promise<Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    let isWaiting = true;
    const endWait = (): void => {
      isWaiting = false;
      timer?.cancel();
      unlisten?.();
    };
    const giveUp = (why: unknown): void => {
      endWait();
      reject(why);
    };
    const timer = signal && clock.after(mqttLimits.requestMs, () => giveUp(tooBusy()));
    const unlisten = signal && onAbort(signal, () => giveUp(signal.reason));
    const begin = async (): Promise<void> => {
      if (!isWaiting) return;
      endWait();
      const ended = start().then(resolve, reject);
      if (!line.isDown) await ended;
    };
    scheduler.of(call).admit(mqttLimits.sessionChangeCost, begin).catch(reject);
  });
}

const tooBusy = (): QuireError =>
  new QuireError(
    "THROTTLED",
    `the CONNECT has waited ${mqttLimits.requestMs} ms behind those of other clients; connect again, or add brokers`,
  );
