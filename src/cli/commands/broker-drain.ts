import { QuireError } from "../../base/errors.js";
import { systemClock } from "../../base/system-ports.js";
import { formatCount } from "../../base/text/format.js";
import type { BrokerProgress } from "../../client/index.js";
import { command } from "../command-line/command.js";
import { follow } from "../moves/follow.js";
import { brokerArgument, nodeIdFrom, waitingConnectionOptions, waitOption } from "../moves/move-options.js";
import { withQuire } from "../options/connection.js";
import { jsonOption } from "../options/shared-options.js";
import { paragraph, plural, print, printJson } from "../output/print.js";

const KEPT_NAMED_MAX = 10;
/** A drain that takes longer is probably held up. */
const HAND_OVER_MS = 10_000;
const OBSTACLE = "each needs a complete replica on another broker (see quire cluster status)";

export const brokerDrainCommand = command({
  usage: "broker drain <broker>",
  summary: "Move the leaderships of a broker to others, before maintenance. It keeps its replicas",
  positionals: brokerArgument,
  options: { ...waitOption, ...jsonOption, ...waitingConnectionOptions },
  examples: [
    ["$0 broker drain 2", "returns when broker 2 leads nothing that another broker can lead"],
    ["$0 broker resume 2", "after the maintenance, because a drain outlasts a restart"],
  ],
  async run(args) {
    const nodeId = nodeIdFrom(args.broker);
    const progress = await withQuire(args, async ({ admin }) => {
      await admin.drainBroker(nodeId);
      const started = await admin.broker(nodeId);
      if (args["no-wait"] || started.state === "leaving") return started;
      const beganMs = systemClock.monotonicMs();
      return await follow<BrokerProgress, BrokerProgress>({
        label: `Draining broker ${nodeId}`,
        advice: [`to wait again: quire broker drain ${nodeId}`, `to cancel: quire broker resume ${nodeId}`],
        wait: (options) => admin.waitForBroker(nodeId, options),
        remainder: ({ leaders, keptLeaders }) => ({
          text: `it still leads ${plural(leaders, "partition")}`,
          count: leaders - keptLeaders,
          bytes: 0,
          obstacles: systemClock.monotonicMs() - beganMs > HAND_OVER_MS ? [OBSTACLE] : [],
        }),
      });
    });
    if (progress.state === "active")
      throw new QuireError(
        "CONFLICT",
        `somebody has ended the drain of broker ${nodeId}; run the command again to drain it`,
      );
    if (args.json) printJson(progress);
    else print(textOf(progress).map(paragraph).join("\n"));
  },
});

function textOf({ nodeId, state, leaders, keptLeaders, kept }: BrokerProgress): string[] {
  if (state === "removed") return [`Broker ${nodeId} was removed from the cluster meanwhile.`];
  if (state === "leaving")
    return [
      `Broker ${nodeId} is leaving, which drains it too. ` +
        `To wait until it may be switched off: quire broker remove ${nodeId}`,
    ];
  const resume = `To let it lead again: quire broker resume ${nodeId}`;
  if (leaders > keptLeaders)
    return [
      `Broker ${nodeId} is being drained. To wait for the end: quire broker drain ${nodeId}`,
      `It still leads ${plural(leaders, "partition")}, and ${OBSTACLE}.`,
    ];
  if (leaders === 0) return [`Broker ${nodeId} is drained, and leads nothing.`, resume];
  const names = kept.slice(0, KEPT_NAMED_MAX).map(({ topic, partition }) => `${topic}/${partition}`);
  const more = keptLeaders > names.length ? ` and ${formatCount(keptLeaders - names.length)} more` : "";
  return [
    `Broker ${nodeId} is drained, but must keep ${plural(keptLeaders, "partition")} without ` +
      `a replica on another active broker with intact links: ${names.join(", ")}${more}.`,
    "While it is stopped, they may be unavailable. " +
      "To avoid that, repair the links that quire cluster status names, or give their topics more replicas: quire topic update TOPIC --replicas 3",
    resume,
  ];
}
