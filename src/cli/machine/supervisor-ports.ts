/** A broker's end of the channel to its supervisor. */
import type { Socket } from "node:net";
import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { RunningBroker } from "../../node/broker.ts";
import type { BrokerPorts, UseReport } from "../../node/broker-ports.ts";
import type { ToBroker, ToSupervisor } from "./machine-messages.ts";

const SERVING_CHECK_MS = 250;

interface Receiver {
  readonly accept: (socket: Socket) => void;
  readonly answered: (problem: string | undefined) => void;
}

export function tellParent(message: ToSupervisor): void {
  // The callback takes the error of a channel that has just closed. The broker then stops anyway.
  process.send?.(message, () => undefined);
}

/** Keeps the supervisor informed whether the broker should get connections, until this process ends. */
export function reportServing(broker: Pick<RunningBroker, "notReady">): void {
  let isServing = false;
  systemClock.every(SERVING_CHECK_MS, () => {
    if (isServing === (broker.notReady === undefined)) return;
    isServing = !isServing;
    tellParent({ kind: "serving", isServing });
  });
}

/** Returns the ports through which a broker shares connections and quotas with the others of its machine. */
export function supervisorPorts(): Required<Pick<BrokerPorts, "receiveSockets" | "quotaExchange">> {
  const receivers = new Map<string, Receiver>();
  let onReport: ((report: UseReport) => void) | undefined;
  process.on("message", (message: ToBroker, socket) => {
    if (message.kind === "use") for (const report of message.reports) onReport?.(report);
    else if (message.kind === "listening") receivers.get(message.address)?.answered(message.problem);
    else if (message.kind === "confirm") tellParent({ kind: "accepted", address: message.address });
    else take(message.address, socket as Socket | undefined);
  });
  // Without a supervisor the broker stops, which it can do only after its start has ended.
  process.once("disconnect", () => {
    for (const { answered } of receivers.values()) answered(undefined);
  });

  function take(address: string, socket: Socket | undefined): void {
    const receiver = receivers.get(address);
    if (receiver === undefined) socket?.destroy();
    else if (socket !== undefined) receiver.accept(socket);
  }

  return {
    async receiveSockets(address, accept) {
      const problem = await new Promise<string | undefined>((answered) => {
        receivers.set(address, { accept, answered });
        if (process.connected) tellParent({ kind: "listen", address });
        else answered(undefined);
      });
      if (problem !== undefined) {
        receivers.delete(address);
        throw new QuireError("INVALID_SETTING", `the shared port is not available: ${problem}`);
      }
      return () => {
        receivers.delete(address);
        tellParent({ kind: "close", address });
      };
    },
    quotaExchange: {
      send: (report) => tellParent({ kind: "use", report }),
      receive(listener) {
        onReport = listener;
      },
    },
  };
}
