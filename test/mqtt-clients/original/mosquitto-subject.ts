import { setTimeout as sleep } from "node:timers/promises";
import type { Pair } from "../../support/finder/mismatch.ts";
import { type Match, onBoth, type Subject } from "../../support/finder/subject.ts";
import { Drawing, type Steps, witnessSteps } from "./drawing.ts";
import { mixedSteps } from "./mixed-steps.ts";
import { MOSQUITTO_ROWS, SKIPPED_MESSAGE_ROW } from "./mosquitto-rows.ts";
import { oddSteps } from "./odd-steps.ts";
import type { Profile } from "./profiles.ts";
import { sceneSteps } from "./scenes.ts";
import { Side } from "./side.ts";
import type { Answer, Step } from "./step.ts";
import { deniedSteps, sharedSteps, sizedSteps, timedSteps, windowSteps } from "./themed-steps.ts";
import { withDeadline } from "./with-deadline.ts";

/** A surplus packet that takes longer goes unnoticed, so this time cannot fail a correct broker. */
const LINGER_MS = 300;

function* sequenceOf(drawing: Drawing): Steps {
  yield* witnessSteps(drawing);
  if (drawing.profile.aclLines !== undefined)
    return yield* drawing.dice.of(deniedSteps, deniedSteps, mixedSteps)(drawing);
  const theme = drawing.dice.weighted([
    [10, mixedSteps],
    [3, windowSteps],
    [2, sharedSteps],
    [2, timedSteps],
    [1, sizedSteps],
    [3, oddSteps],
  ]);
  for (const step of theme(drawing)) {
    yield step;
    if (step.isLast) return;
  }
  yield { kind: "wait", ms: 0, isLast: true };
  if (drawing.dice.oneIn(2)) yield* sceneSteps(drawing);
}

/** @param addresses Mosquitto's listener, and those of Quire's brokers */
export const mosquittoSubject = (addresses: Pair<readonly string[]>, profile: Profile): Subject<Step> => ({
  original: "Mosquitto",
  command: `npm run suite clients mqtt -- --only original --match '${profile.title}'`,
  differences: MOSQUITTO_ROWS.filter((row) => row !== SKIPPED_MESSAGE_ROW || profile.aclLines !== undefined),
  kindOf: ({ kind, about }) => about ?? kind,
  begin: async (_seed, name) => matchOf(addresses, profile, name),
});

function matchOf(addresses: Pair<readonly string[]>, profile: Profile, name: string): Match<Step> {
  const keepsOrder = profile.mappedFilter === undefined;
  const original = new Side(addresses.original, name, keepsOrder);
  const quire = new Side(addresses.quire, name, keepsOrder);
  const sides = { original, quire };
  let steps: Steps | undefined;
  return {
    draw(dice) {
      steps ??= sequenceOf(new Drawing(dice, profile, (role) => original.heldBy(role)));
      return steps.next().value ?? undefined;
    },
    async play(step, untilAgreed) {
      await withDeadline(Promise.all([original.play(step).then(() => original.drain()), quire.play(step)]));
      if (step.isLast) await sleep(LINGER_MS);
      const answers = await untilAgreed(() => onBoth(sides, async ({ observations }) => observations.look()));
      original.observations.forget(answers.original as Answer);
      quire.observations.forget(answers.quire as Answer);
      await withDeadline(onBoth(sides, (side) => side.finishAcknowledgements()));
      return answers;
    },
    async [Symbol.asyncDispose]() {
      original[Symbol.dispose]();
      quire[Symbol.dispose]();
    },
  };
}
