import { isDeepStrictEqual } from "node:util";
import { toQuireError } from "../../../../base/errors.ts";
import type { Logger, Timer } from "../../../../base/ports.ts";
import { companionOf, isCompanion, targetOf } from "../../../../base/topics/companion-topic.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { inheritedFrom } from "./companions.ts";

const RETRY_MS = 30_000;

/** While this broker is the controller, gives each companion the changed durability and retention of its target. */
export function followTargets({ view, admin, clock, scheduler }: Routing, logger: Logger): { stop(): void } {
  const lane = scheduler.background("housekeeping");
  /** The names of targets. */
  const changed = new Set<string>();
  const failed = new Set<string>();
  let wasInCharge = false;
  let isRunning = false;
  let isStopped = false;
  let retry: Timer | undefined;
  const isInCharge = (): boolean => !isStopped && view.ready && view.controller === view.self;

  async function follow(name: string): Promise<void> {
    const target = view.topic(name);
    const companion = view.topic(companionOf(name));
    if (!isInCharge() || target === undefined || companion === undefined) return;
    const wanted = inheritedFrom(target);
    const changedCompanion = { ...companion, ...wanted, settings: { ...companion.settings, ...wanted.settings } };
    if (isDeepStrictEqual(changedCompanion, { ...companion, settings: { ...companion.settings } })) return;
    try {
      await admin.updateTopic(companion.name, { ...wanted, ifVersion: companion.version });
    } catch (thrown) {
      const { message } = toQuireError(thrown);
      logger.warn({ topic: companion.name, why: message }, "a companion lacks the settings of its target");
      failed.add(name);
      if (!isStopped) retry ??= clock.after(RETRY_MS, retryFailed);
    }
  }

  function retryFailed(): void {
    retry = undefined;
    for (const name of failed) changed.add(name);
    failed.clear();
    void run();
  }

  async function run(): Promise<void> {
    if (isRunning) return;
    isRunning = true;
    for (const name of changed) {
      changed.delete(name);
      await lane.pace();
      await follow(name);
    }
    isRunning = false;
  }

  const unwatch = view.watch(({ all, topics }) => {
    const needsAll = all || !wasInCharge;
    wasInCharge = isInCharge();
    if (!wasInCharge) return;
    for (const name of needsAll ? view.topics().map((topic) => topic.name) : topics)
      if (isCompanion(name) || (!needsAll && view.topic(companionOf(name)))) changed.add(targetOf(name));
    if (changed.size > 0) void run();
  });
  return {
    stop() {
      isStopped = true;
      unwatch();
      retry?.cancel();
    },
  };
}
