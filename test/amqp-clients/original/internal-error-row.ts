import type { Difference } from "../../support/finder/difference.ts";
import { fieldAt } from "./field-at.ts";

/** Where an episode, a visit and an operation have the code of a refusal. */
const PLACES = [["closed"], ["refusal"], ["answers", "0"]];

/** The code 0 stands for a socket that has ended without a method. */
const hasFailed = (answer: unknown): boolean =>
  PLACES.some((place) => [0, 541].includes(fieldAt(answer, ...place, "replyCode") as number));

export const INTERNAL_ERROR_ROW: Difference<unknown> = {
  area: "Errors",
  inQuire: "Where RabbitMQ closes the connection with 541 or without a code, a method is served or properly refused.",
  reason: "RabbitMQ does so for some values, such as an empty `x-stream-offset` or an unknown login mechanism.",
  diverges: true,
  covers: ({ answers }) =>
    hasFailed(answers.original) && !hasFailed(answers.quire) && fieldAt(answers.quire, "thrown") === undefined,
};
