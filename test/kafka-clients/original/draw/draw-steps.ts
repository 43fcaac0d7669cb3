import type { Dice } from "../../../support/finder/dice.ts";
import type { Step, VersionOf } from "../step.ts";
import { accessSteps } from "./access.ts";
import { Drawer } from "./drawer.ts";
import { classicGroupSteps, consumerGroupSteps } from "./groups.ts";
import { laterSteps } from "./later.ts";
import { recordSteps } from "./records.ts";
import { shareSteps } from "./shares.ts";
import { topicSteps } from "./topics.ts";
import { transactionSteps } from "./transactions.ts";

const STYLES = [
  topicSteps,
  recordSteps,
  classicGroupSteps,
  consumerGroupSteps,
  transactionSteps,
  accessSteps,
  shareSteps,
  laterSteps,
];

/** The seeds take turns in the styles. */
export const drawSteps = (seed: number, dice: Dice, versionOf: VersionOf): Step[] =>
  STYLES[seed % STYLES.length]?.(new Drawer(dice, versionOf)) ?? [];
