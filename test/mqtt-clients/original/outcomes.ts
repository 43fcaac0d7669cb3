/** Lets a row state what both brokers do in a named case. */
import type { Mismatch } from "../../support/finder/mismatch.ts";
import type { Answer, SeenMessage, SeenPacket, Step } from "./step.ts";

/** A pair may name alternatives with ` | `, for the versions and profiles. */
type Outcomes = Readonly<Record<string, readonly [mosquitto: string, quire: string]>>;

function packetInWords({ cmd, reasonCode, returnCode, granted }: SeenPacket): string {
  // A row of its own covers the code for a message without subscribers.
  const codes = [granted ?? reasonCode ?? returnCode ?? []].flat().filter((code) => code !== 0 && code !== 0x10);
  return [cmd, ...codes.map((code) => `0x${Number(code).toString(16)}`)].join(" ");
}

const messageInWords = ({ to, tag, qos, dup, retain }: SeenMessage): string =>
  `${to} gets ${tag} q${qos}${dup ? " dup" : ""}${retain ? " retained" : ""}`;

/** Returns a text such as `2 × puback 0x87, s gets m q1`. */
export function inWords(answer: unknown): string {
  const { packets = [], messages = [] } = answer as Partial<Answer>;
  const all = Map.groupBy([...packets.map(packetInWords), ...messages.map(messageInWords)], (words) => words);
  return Array.from(all, ([words, { length }]) => (length > 1 ? `${length} × ${words}` : words)).join(", ");
}

/** Accepts the mismatches of a step that is about one of these cases, if both brokers behave as stated. */
export const outcomes =
  (cases: Outcomes) =>
  ({ step, answers }: Mismatch<Step>): boolean => {
    const [original, quire] = [answers.original, answers.quire].map(inWords);
    const [ofOriginal, ofQuire] = cases[step.about ?? ""]?.map((each) => each.split(" | ")) ?? [];
    return (
      original !== quire && ofOriginal?.includes(original ?? "") === true && ofQuire?.includes(quire ?? "") === true
    );
  };
