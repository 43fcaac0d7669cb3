import type { Quire } from "../client/index.ts";
import { mqttGrowthNotes } from "../protocols/mqtt/tools/growth-notes.ts";

interface GrowthNotes {
  /** What `find` looks at, for the message that it has failed. */
  readonly subject: string;
  /** Returns sentences. */
  find(quire: Quire, topic: string): Promise<readonly string[]>;
}

/** What the protocols have to say before a topic grows. */
export const protocolGrowthNotes: readonly GrowthNotes[] = [
  // One line for each protocol.
  mqttGrowthNotes,
];
