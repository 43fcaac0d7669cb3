import { QuireError } from "../../../src/base/errors.ts";
import { Echo, type EchoHandlers } from "./echo-service.ts";
import type { Transport } from "./test-transport.ts";

/** A test that must have the same result on the real transport and on the simulated one. */
export interface Scenario {
  readonly name: string;
  readonly run: (transport: Transport) => Promise<unknown>;
  readonly expected: unknown;
}

/** Runs a scenario with an echo service that has these handlers. */
export const withEcho =
  (handlers: (echo: () => Echo) => EchoHandlers, run: (echo: Echo, transport: Transport) => Promise<unknown>) =>
  async (transport: Transport): Promise<unknown> => {
    let started: Echo | undefined;
    const echo = await Echo.start(
      transport,
      handlers(() => started as Echo),
    );
    started = echo;
    try {
      return await run(echo, transport);
    } finally {
      echo.stop();
    }
  };

export const answering = (): EchoHandlers => ({ ask: (call, answer) => answer(null, call.request) });
export const refusal = new QuireError("NOT_LEADER", "ask node 2", { details: { leaderNodeId: 2 } });

export const ALL = ["data", "end", "error", "cancelled", "close"];

/** Echoes all messages, and ends the stream when the client does. */
export const echoing = (echo: () => Echo): EchoHandlers => ({
  talk: (call) => {
    echo().watchServer(call, ALL);
    call.on("data", (text: string) => call.write(text));
    call.on("end", () => call.end());
  },
});

/**
 * Every call ends with the events "cancelled" and "close" on the server. Their order differs between releases of Node,
 * so this sorts them.
 */
export function eventsOfBoth({ client, atServer }: Echo): { client: readonly string[]; atServer: readonly string[] } {
  const last = atServer.slice(-2);
  const isOver = last.includes("cancelled") && last.includes("close");
  return { client, atServer: isOver ? [...atServer.slice(0, -2), "cancelled", "close"] : atServer };
}
