/** What a protocol adds to the trials of permissions: data to protect, and ways to reach it. */
import type { Quire } from "../../../../src/client/index.ts";
import type { Effect } from "../../checkers/permissions/judge.ts";
import type { Life } from "../stage/stage.ts";
import type { Visitor } from "./visitor.ts";

/** Each way meets every scene that offers one of its doors, also those of other protocols. */
export interface Repertoire {
  readonly scenes: Readonly<Record<string, Scene>>;
  readonly ways: Readonly<Record<string, Way>>;
  /** See `Cast.prepare`. */
  prepare?(life: Life): Promise<unknown>;
}

/**
 * The name by which a way finds the data, and the effect, such as `queue read`. Permissions are written like
 * `read queue VHOST:QUEUE`: the capitals stand for the fields of `Data`, and OWN for the name of the user.
 */
export type Door = `${string} ${Effect}`;

export interface Scene {
  readonly doors: readonly Door[];
  /** The permissions that the manual asks for this kind of data, beside those of the way. */
  uses?(door: Door): readonly string[];
  /** Repeated after a failure. */
  create(trial: Trial): Promise<Data>;
}

export interface Way {
  readonly doors: readonly [Door, ...Door[]];
  /** See `Deed`. */
  readonly needs: readonly string[];
  readonly uses?: readonly string[];
  /** Whether it logs in with an access key. */
  readonly signs?: true;
  /** Opens streams and declares routes, often with rules that change before `act`. */
  open?(user: Visitor, data: Data): Promise<unknown>;
  /** Writes the user's mark, or returns what the user has read. */
  act?(user: Visitor, data: Data): Promise<unknown>;
}

/** The names that a scene lacks are empty. */
export interface Data extends Readonly<Record<keyof typeof NO_NAMES, string>> {
  /** The names whose denial protects it, such as `topic TOPIC`. */
  readonly guards: readonly string[];
  /** Adds a marked record, as the operator. Default: sends it to the topic. */
  plant?(mark: string): Promise<unknown>;
  /** Checks what `isIntact` of trial.ts cannot see in the topic and its queue group. */
  isIntact?(): Promise<boolean>;
  /** Present if the data is created only after the user has acted. */
  createLater?(): Promise<unknown>;
}

export const NO_NAMES = { topic: "", group: "", vhost: "/", queue: "", exchange: "", key: "", mqtt: "" };

/** The ways that change a topic set this retention. */
export const CHANGED_RETENTION_MS = 7_777_777;

export interface Trial {
  /** The names of all its objects contain it. */
  readonly name: string;
  readonly door: Door;
  readonly effect: Effect;
  readonly life: Life;
  /** A client without a login, which may do everything. */
  readonly operator: Quire;
  /** Runs `end` after the trial, the latest first. */
  atEnd(end: () => unknown): void;
}
