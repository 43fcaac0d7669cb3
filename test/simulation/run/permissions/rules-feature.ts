import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Feature } from "../mix/feature.ts";
import type { Cast, Life, Stage } from "../stage/stage.ts";
import type { Repertoire } from "./repertoire.ts";
import { type Pairing, PermissionTrial } from "./trial.ts";

/** The repertoires of the features that a run has. */
const repertoires = new WeakMap<Stage, Repertoire[]>();

/** A trial creates topics and users, and costs as much as some seconds of a writer. */
const PAUSE_MS_MAX = 1_200;
const TRIALS_MAX = 8;

/** Returns a feature that runs trials with a way or a scene of its repertoire. */
export function rulesFeature(name: string, repertoire: Repertoire, options: Partial<Feature> = {}): Feature {
  const figure = `trials of ${name}`;
  return {
    name,
    needs: ["logins", "rules"],
    ...options,
    paths: [figure, ...(options.paths ?? [])],
    cast(stage) {
      repertoires.set(stage, [...(repertoires.get(stage) ?? []), repertoire]);
      return trials(stage, name.replaceAll(" ", "-"), repertoire, figure);
    },
  };
}

/** One trial follows the other until the faults end. A crash of the client abandons its trial. */
function trials(stage: Stage, name: string, own: Repertoire, figure: string): Cast {
  let open: PermissionTrial | undefined;
  let ended = 0;
  const program = async (life: Life): Promise<void> => {
    open = undefined;
    await life.pause(life.random.between(0, PAUSE_MS_MAX));
    if (ended >= (stage.areFaultsOver ? 1 : TRIALS_MAX)) return await life.pause(60_000);
    open = new PermissionTrial(life, drawPairing(life.random, own, repertoires.get(stage) ?? []));
    await open.run();
    ended += 1;
    stage.count(figure);
  };
  return {
    prepare: async (life) => own.prepare?.(life),
    readers: { [name]: { connect: { allowPlaintext: true }, program } },
    goals: () => [["trials end", () => (open === undefined && ended > 0 ? [] : [open?.status ?? "none has begun"])]],
  };
}

/** Draws a way or a scene of `own` first, so that each is equally frequent, and then a partner from any repertoire. */
function drawPairing(random: RandomStream, own: Repertoire, all: readonly Repertoire[]): Pairing {
  const scenes = all.flatMap((each) => Object.entries(each.scenes));
  const ways = all.flatMap((each) => Object.entries(each.ways));
  const pairings = scenes.flatMap(([data, scene]) =>
    ways.flatMap(([action, way]): Pairing[] =>
      way.doors.flatMap((door) =>
        scene.doors.includes(door) ? { title: `${action}; ${data}`, scene, way, door } : [],
      ),
    ),
  );
  for (;;) {
    const first = random.pick<object>(Object.values(random.oneIn(2) ? own.ways : own.scenes));
    const pairing = random.pick(pairings.filter(({ scene, way }) => scene === first || way === first));
    if (pairing !== undefined) return pairing;
  }
}
