/**
 * Each step is a short story with its own queues and connections. Single operations would not do, because real time
 * passes between them.
 */
import { inspect } from "node:util";
import { Closed } from "../../../protocols/amqp/support/raw-client.ts";
import type { Dice } from "../../../support/finder/dice.ts";
import type { Pair } from "../../../support/finder/mismatch.ts";
import { type Match, onBoth, type Subject, type UntilAgreed } from "../../../support/finder/subject.ts";
import { type Brokers, commandOf, mustCall, ORIGINAL } from "../broker.ts";
import { EPISODE_ROWS } from "./episode-rows.ts";
import { expiry, idleness, redelivery, retry } from "./lifetimes.ts";
import { hashing, reply, stream } from "./routes.ts";
import { Scene, type Script } from "./scene.ts";
import { handshake, sizes } from "./sizes.ts";

const EPISODES_PER_SEED = 8;
const EPISODE_MS = 10_000;
const SCRIPTS = { expiry, retry, redelivery, idleness, stream, hashing, reply, handshake, sizes };
const WEIGHTS = {
  expiry: 5,
  retry: 2,
  redelivery: 3,
  idleness: 2,
  stream: 3,
  hashing: 2,
  reply: 1,
  handshake: 2,
  sizes: 4,
};

type Name = keyof typeof SCRIPTS;

export type Episode = {
  [Each in Name]: {
    readonly script: Each;
    readonly node: number;
    readonly plan: ReturnType<(typeof SCRIPTS)[Each]["draw"]>;
  };
}[Name];

/** @param patienceMs how much longer than planned an episode may take */
export const episodeSubject = (brokers: Brokers, patienceMs: number): Subject<Episode> => ({
  original: ORIGINAL,
  command: commandOf("episodes"),
  differences: EPISODE_ROWS,
  async begin(_seed, vhost) {
    await onBoth(brokers, (broker) => mustCall(broker, "PUT", `vhosts/${vhost}`));
    return new EpisodeMatch(brokers, vhost, EPISODE_MS + patienceMs);
  },
  kindOf: ({ script }) => script,
});

class EpisodeMatch implements Match<Episode> {
  readonly #brokers: Brokers;
  readonly #vhost: string;
  readonly #silenceMs: number;
  #played = 0;

  constructor(brokers: Brokers, vhost: string, silenceMs: number) {
    this.#silenceMs = silenceMs;
    this.#brokers = brokers;
    this.#vhost = vhost;
  }

  draw(dice: Dice): Episode | undefined {
    if (this.#played >= EPISODES_PER_SEED) return undefined;
    const script = dice.weighted(Object.entries(WEIGHTS).map(([name, weight]) => [weight, name as Name]));
    return { script, node: dice.below(3), plan: SCRIPTS[script].draw(dice) } as Episode;
  }

  async play({ script, node, plan }: Episode, untilAgreed: UntilAgreed): Promise<Pair<unknown>> {
    const place = { vhost: this.#vhost, prefix: `e${++this.#played}`, node };
    const scenes = await onBoth(this.#brokers, async (broker) => new Scene({ ...place, broker }));
    try {
      await onBoth(scenes, (scene) => run(scene, SCRIPTS[script] as Script<unknown>, plan, this.#silenceMs));
      return await untilAgreed(() => onBoth(scenes, (scene) => scene.look()));
    } finally {
      for (const scene of Object.values(scenes)) scene.close();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await onBoth(this.#brokers, (broker) => mustCall(broker, "DELETE", `vhosts/${this.#vhost}`));
  }
}

/** A refusal is noted with its code, which is 0 if the socket has ended without one. Silence is an error. */
async function run(scene: Scene, script: Script<unknown>, plan: unknown, silenceMs: number): Promise<void> {
  let isSilent = false;
  const watchdog = setTimeout(() => {
    isSilent = true;
    scene.close();
  }, silenceMs);
  try {
    await script.run(scene, plan);
  } catch (error) {
    if (isSilent) throw new Error(`${scene.side} is silent after ${inspect(scene.seen, { depth: 3 })}`);
    if (!(error instanceof Closed)) throw error;
    scene.seen["closed"] = { replyCode: error.replyCode };
  } finally {
    clearTimeout(watchdog);
  }
}
