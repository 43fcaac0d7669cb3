import type { ImportEntry } from "../../../../base/import-entry.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { DefinitionsFile } from "../../model/definitions-file.ts";
import type { AmqpRouting } from "../amqp-routing.ts";

export type Subject = Pick<ImportEntry, "kind" | "vhost" | "name">;

export interface Decision extends Pick<ImportEntry, "outcome" | "reason"> {
  /** Present if the outcome is `created`. A dry run does not call it. */
  readonly create?: () => Promise<unknown>;
}

/** One object of the definitions. */
export interface Step extends Subject {
  /** The user whose rules and notes it replaces. Such steps of one user would overtake each other side by side. */
  readonly user?: string;
  /** Compares it with the cluster, and changes nothing. @throws QuireError the refusal that its creation would get */
  decide(): Decision | Promise<Decision>;
}

export interface Importing {
  readonly routing: AmqpRouting;
  readonly call: SessionCall;
  readonly file: DefinitionsFile;
  readonly passwordsOnly: boolean;
  /** Returns the outcome of an object of an earlier stage. Undefined if the definitions lack it. */
  outcomeOf(subject: Subject): ImportEntry["outcome"] | undefined;
}

export const EXISTS: Decision = { outcome: "exists", reason: "" };

export const skipped = (reason: string): Decision => ({ outcome: "skipped", reason });

/** @param notes what does not carry over; false ones do not apply */
export const joined = (...notes: readonly (string | false)[]): string =>
  notes.filter((note) => note !== false && note !== "").join("; ");
