import type { Pair } from "../../support/finder/mismatch.ts";
import { onBoth, type UntilAgreed } from "../../support/finder/subject.ts";
import type { Answer } from "./brokers.ts";
import type { Side } from "./side.ts";
import type { Step } from "./step.ts";

/** These requests change nothing, so they are repeated until both sides have caught up. */
const READS = /^(Describe|List|Metadata|Fetch|OffsetFetch|OffsetForLeaderEpoch|FindCoordinator|\w+GroupDescribe)/;

export function playOnBoth(sides: Pair<Side>, step: Step, untilAgreed: UntilAgreed): Promise<Pair<unknown>> {
  if (step.awaits !== undefined) return untilAgreed(awaiting(sides, step, step.awaits));
  if (step.api === "ShareFetch") return untilAgreed(gathering(sides, step));
  const look = (): Promise<Pair<unknown>> => onBoth(sides, (side) => side.play(step));
  return READS.test(step.api) ? untilAgreed(look) : look();
}

/** A side keeps its first awaited answer if the request changes the state. */
function awaiting(sides: Pair<Side>, step: Step, awaited: string): () => Promise<Pair<unknown>> {
  const isDue = (answer: unknown): boolean => JSON.stringify(answer).includes(awaited);
  const kept = new Map<Side, Answer>();
  return async () => {
    const answers = await onBoth(sides, async (side) => {
      const answer = kept.get(side) ?? (await side.play(step));
      if (!READS.test(step.api) && isDue(answer)) kept.set(side, answer);
      return answer;
    });
    if (isDue(answers.original) && isDue(answers.quire)) return answers;
    return { original: { awaited: isDue(answers.original) }, quire: { awaited: answers.quire } };
  };
}

/** One fetch need not return all available records, so the records of the repetitions are joined. */
function gathering(sides: Pair<Side>, step: Step): () => Promise<Pair<unknown>> {
  const gathered = new Map<Side, Answer>();
  return () =>
    onBoth(sides, async (side) => {
      const answer = await side.play(step);
      const earlier = gathered.get(side)?.responses[0]?.partitions[0];
      const later = answer.responses[0]?.partitions[0];
      if (earlier === undefined) gathered.set(side, answer);
      else if (later !== undefined)
        for (const list of ["records", "acquiredRecords"])
          earlier[list] = [...earlier[list], ...later[list]].sort((one, other) => one.offset - other.offset);
      return gathered.get(side);
    });
}
