/** The parts that `broker drain` and `machine drain` share. */
import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { formatCount } from "../../base/text/format.ts";
import type { BrokerProgress, Quire } from "../../client/index.ts";
import { plural } from "../output/print.ts";
import { follow, type Subject } from "./follow.ts";

const KEPT_NAMED_MAX = 10;
/** A drain that takes longer is probably held up. */
const HAND_OVER_MS = 10_000;
const OBSTACLE = "each needs a complete replica on another broker (see quire cluster status)";

/** Waits until a drained broker leads nothing that another broker can lead. */
export async function followDrain(
  admin: Quire["admin"],
  nodeId: number,
  { kind, name }: Subject,
): Promise<BrokerProgress> {
  const beganMs = systemClock.monotonicMs();
  return await follow<BrokerProgress, BrokerProgress>({
    label: `Draining broker ${nodeId}`,
    advice: [`to wait again: quire ${kind} drain ${name}`, `to cancel: quire ${kind} resume ${name}`],
    wait: (options) => admin.waitForBroker(nodeId, options),
    remainder: ({ leaders, keptLeaders }) => ({
      text: `it still leads ${plural(leaders, "partition")}`,
      count: leaders - keptLeaders,
      bytes: 0,
      obstacles: systemClock.monotonicMs() - beganMs > HAND_OVER_MS ? [OBSTACLE] : [],
    }),
  });
}

/** @throws QuireError CONFLICT */
export function checkDrained({ nodeId, state }: BrokerProgress): void {
  if (state === "active")
    throw new QuireError(
      "CONFLICT",
      `somebody has ended the drain of broker ${nodeId}; run the command again to drain it`,
    );
}

/** @param resume the lines that say how to end a complete drain */
export function drainText(progress: BrokerProgress, resume: readonly string[]): string[] {
  const { nodeId, state, leaders, keptLeaders, kept } = progress;
  if (state === "removed") return [`Broker ${nodeId} was removed from the cluster meanwhile.`];
  if (state === "leaving")
    return [
      `Broker ${nodeId} is leaving, which drains it too. ` +
        `To wait until it may be switched off: quire broker remove ${nodeId}`,
    ];
  if (leaders > keptLeaders)
    return [
      `Broker ${nodeId} is being drained. To wait for the end: quire broker drain ${nodeId}`,
      `It still leads ${plural(leaders, "partition")}, and ${OBSTACLE}.`,
    ];
  if (leaders === 0) return [`Broker ${nodeId} is drained, and leads nothing.`, ...resume];
  const names = kept.slice(0, KEPT_NAMED_MAX).map(({ topic, partition }) => `${topic}/${partition}`);
  const more = keptLeaders > names.length ? ` and ${formatCount(keptLeaders - names.length)} more` : "";
  return [
    `Broker ${nodeId} is drained, but must keep ${plural(keptLeaders, "partition")} without ` +
      `a replica on another active broker with intact links: ${names.join(", ")}${more}.`,
    "While it is stopped, they may be unavailable. " +
      "To avoid that, repair the links that quire cluster status names, or give their topics more replicas: quire topic update TOPIC --replicas 3",
    ...resume,
  ];
}
