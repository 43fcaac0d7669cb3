import type { Pair } from "../../support/finder/mismatch.ts";
import type { Match, Subject } from "../../support/finder/subject.ts";
import { onBoth } from "../../support/finder/subject.ts";
import { until } from "../../support/until.ts";
import { actAndWatch, arrivals, type Game, type Players } from "./arrivals.ts";
import type { Broker } from "./brokers.ts";
import { ROWS } from "./differences.ts";
import { drawStep } from "./draw-step.ts";
import { GRPC_CONSUMERS, receiver } from "./grpc-consumers.ts";
import { GRPC_SENDS } from "./grpc-sends.ts";
import { planOf } from "./plan.ts";
import { REMOTING_CONSUMERS } from "./remoting-consumers.ts";
import { REMOTING_SENDS } from "./remoting-sends.ts";
import { SHORT_DELAY_MS } from "./settings.ts";
import { Side } from "./side.ts";
import type { Kind, Step } from "./step.ts";

const STEPS = 30;

const PLAYERS: Players<Kind> = {
  ...REMOTING_SENDS,
  ...REMOTING_CONSUMERS,
  ...GRPC_SENDS,
  ...GRPC_CONSUMERS,
  async audit(game, { client }) {
    await until(() => Date.now() > game.recalledDueMs + SHORT_DELAY_MS);
    return await actAndWatch(game, async (side) => {
      const topics = (["main", "retry", "dead", "briefDead"] as const).filter((topic) => side.isUsed(topic));
      const stored = arrivals(side, { topics, count: 0 }, () => ({}));
      const consumers = (["plain", "brief"] as const).filter((consumer) => side.held.has(consumer));
      const looks = consumers.map((consumer) => receiver(side, { client, consumer }));
      return async () => {
        const views = await Promise.all(looks.map(async (look) => (await look()).view));
        return { view: { ...(await stored()).view, consumers: views }, isComplete: true };
      };
    });
  },
};

export const rocketmqSubject = (brokers: Pair<Broker>): Subject<Step> => ({
  original: "RocketMQ",
  command: "npm run suite clients rocketmq -- --only original",
  differences: ROWS,
  kindOf: ({ kind }) => kind,
  async begin(seed, name): Promise<Match<Step>> {
    const plan = planOf(seed, name);
    const sides = { original: new Side(brokers.original, plan), quire: new Side(brokers.quire, plan) };
    const state = { sides, recalledDueMs: 0, isVoid: false };
    let drawn = 0;
    return {
      draw(dice) {
        drawn += 1;
        if (drawn > STEPS || state.isVoid) return undefined;
        if (drawn === STEPS) return { kind: "audit", client: dice.below(3) };
        return drawStep({ dice, side: sides.original, n: drawn * 100 });
      },
      async play(step, untilAgreed) {
        const game: Game = Object.assign(state, { untilAgreed });
        const answers = state.isVoid ? undefined : await PLAYERS[step.kind](game, step as never);
        return answers === undefined || state.isVoid ? { original: {}, quire: {} } : answers;
      },
      [Symbol.asyncDispose]: async () => void (await onBoth(sides, (side) => side.close())),
    };
  },
});
