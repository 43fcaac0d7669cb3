import type { Dice } from "../../../support/finder/dice.js";
import type { Step, VersionOf } from "../step.js";
import { accessSteps } from "./access.js";
import { Drawer } from "./drawer.js";
import { classicGroupSteps, consumerGroupSteps } from "./groups.js";
import { laterSteps } from "./later.js";
import { recordSteps } from "./records.js";
import { shareSteps } from "./shares.js";
import { topicSteps } from "./topics.js";
import { transactionSteps } from "./transactions.js";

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
