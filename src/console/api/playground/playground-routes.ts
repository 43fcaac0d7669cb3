import { onAbort } from "../../../base/on-abort.ts";
import type { Clock } from "../../../base/ports.ts";
import { PLAYGROUND_ACTIONS, type Playground } from "../../playground.ts";
import { Fields } from "../fields.ts";
import { LineWriter } from "../line-writer.ts";
import type { Acknowledgement, PlaygroundAnswer } from "../messages.ts";
import type { Route } from "../routes.ts";
import { AcknowledgementSender } from "./acknowledgement-sender.ts";

/**
 * The requests with which the console of `quire dev` kills, pauses and starts brokers. All but the last need no broker.
 */
export function playgroundRoutes(playground: Playground, clock: Clock): readonly Route[] {
  const sender = new AcknowledgementSender(clock, () => playground.brokers().length);
  const state = (): PlaygroundAnswer => ({ brokers: playground.brokers(), actions: PLAYGROUND_ACTIONS });
  return [
    { kind: "local-read", path: "/playground", run: async () => state() },
    {
      kind: "local-change",
      path: "/playground/brokers/:nodeId",
      async run({ nodeId, body }) {
        const fields = Fields.ofBody(body, ["action"]);
        await playground.change(
          nodeId,
          fields.required("action", fields.oneOf("action", ["kill", "pause", "resume", "start"])),
        );
        return state();
      },
    },
    {
      kind: "stream-change",
      path: "/playground/acknowledgements",
      async run(quire, { response, signal, body }) {
        Fields.ofBody(body, []);
        let writer: LineWriter<Acknowledgement> | undefined;
        const stop = await sender.watch(quire, (acknowledgement) => writer?.offer(acknowledgement));
        // The answer begins after the topic was created, because an error has another status.
        writer = new LineWriter(response, signal);
        if (!signal.aborted) await new Promise<void>((resolve) => onAbort(signal, resolve));
        stop();
        writer.end();
      },
    },
  ];
}
