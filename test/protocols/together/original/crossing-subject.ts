import type { CrossingStep } from "../../../mqtt-clients/original/crossing-step.ts";
import { Drawing } from "../../../mqtt-clients/original/drawing.ts";
import { DEFAULT_PROFILE } from "../../../mqtt-clients/original/profiles.ts";
import { RABBITMQ_ROWS } from "../../../mqtt-clients/original/rabbitmq-rows.ts";
import { withDeadline } from "../../../mqtt-clients/original/with-deadline.ts";
import type { Pair } from "../../../support/finder/mismatch.ts";
import { onBoth, type Subject } from "../../../support/finder/subject.ts";
import { CrossingSide, type Listeners } from "./crossing-side.ts";
import { crossingSteps } from "./crossing-steps.ts";

export const crossingSubject = (listeners: Pair<Listeners>): Subject<CrossingStep> => ({
  original: "RabbitMQ",
  command: "npm run suite clients mqtt -- --only original --match RabbitMQ",
  differences: RABBITMQ_ROWS,
  kindOf: ({ kind }) => kind,
  async begin(_seed, name) {
    const sides = await onBoth(listeners, async (each) => new CrossingSide(each, name));
    let steps: Generator<CrossingStep, void> | undefined;
    return {
      draw(dice) {
        steps ??= crossingSteps(new Drawing(dice, DEFAULT_PROFILE, () => 0));
        return steps.next().value ?? undefined;
      },
      play: (step) => withDeadline(onBoth(sides, (side) => side.play(step))),
      async [Symbol.asyncDispose]() {
        await withDeadline(onBoth(sides, (side) => side[Symbol.asyncDispose]()));
      },
    };
  },
});
