/** A mirror of the shared topic into a second cluster, under load and faults. */
import type { Quire } from "../../../../src/client/index.ts";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import { Findings } from "../../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../../src/tools/mirror/topic-choice.ts";
import type { FeatureContext } from "../mix/feature.ts";
import { type Cast, happens, type Life, type Stage } from "../stage/stage.ts";
import { CopyCheck, type Span } from "./copy-check.ts";
import { Standby } from "./standby.ts";

const STANDBY_ID = 102;
const INTERVAL_MS = 700;

/** Half of the mirrors end with `--once` after the last write. The others end at any moment, as in a failover. */
export function mirror(stage: Stage, { random }: FeatureContext): Cast {
  const { world } = stage;
  const standby = new Standby(stage, STANDBY_ID);
  const copy = new CopyCheck(stage, "the mirrored topic");
  const failoverMs = random.oneIn(2) ? random.between(3_000, 15_000) : Number.POSITIVE_INFINITY;
  let span: Span | undefined;
  let findings: Findings | undefined;

  const follow = async (life: Life, running: Mirror): Promise<void> => {
    while (stage.grown === undefined) {
      await running.followTopics();
      await running.followGroups();
      await life.pause(life.random.between(0, 2 * INTERVAL_MS));
      if (happens(life, 15)) standby.failWithin(life, INTERVAL_MS);
      if (happens(life, 10)) return stage.count("restarts of a mirror");
      if (world.nowMs < failoverMs || running.context.copied.records === 0) continue;
      span = { endedMs: world.nowMs };
      return stage.count("failovers to a mirror");
    }
    const beganMs = world.nowMs;
    await running.followTopics(true);
    await running.followQueues();
    await running.untilCaughtUp(new AbortController().signal);
    await running.followGroups();
    if (running.context.findings.problems.length === 0) span = { beganMs, endedMs: world.nowMs };
  };

  const run = async (life: Life, target: Quire): Promise<void> => {
    findings = new Findings((line) => world.log(life.name, line));
    const running = new Mirror({
      source: quireSource({ source: life.quire, target, stateKinds }),
      target,
      choice: topicChoice({ topics: [stage.topic], exclude: [], groups: ["*"], prefix: "" }),
      followsSettings: true,
      clock: life.process.clock,
      findings,
    });
    await follow(life, running).finally(() => running.stop());
  };

  const program = async (life: Life): Promise<void> => {
    const made = span;
    if (made === undefined) return await standby.use(life, (target) => run(life, target));
    // The last requests of the mirror arrive meanwhile.
    await life.pause(copy.obstacles.length === 0 ? 10_000 : INTERVAL_MS);
    if (copy.obstacles.length === 0 || !stage.areFaultsOver) return;
    await standby.use(life, (quire) => copy.read(life, quire, made));
    stage.count("mirrored topics");
  };
  const problems = (): string[] =>
    span === undefined ? (findings?.problems.map(({ subject, error }) => `${subject}: ${error.message}`) ?? []) : [];
  return {
    readers: { mirror: program },
    goals: () => [["the mirror's copy can be used", () => [...problems(), ...copy.obstacles]]],
    check: () => copy.check(),
  };
}
