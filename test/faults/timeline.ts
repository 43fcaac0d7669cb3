import { setTimeout as sleep } from "node:timers/promises";
import type { Topic } from "quiremq";
import type { RunEvent } from "./stalls.ts";

const POLL_MS = 200;
/** A line with a time further from the machine's comes from a broker whose clock is shifted. */
const CLOCK_SHIFT_MS_MIN = 600_000;
const NOTED_MESSAGES = /^peer |controller|^could not move leadership|^serving$/;

/** Collects the events that may explain a stall. */
export class Timeline {
  readonly events: RunEvent[] = [];
  #watched: Topic<Uint8Array> | undefined;

  note(text: string, atMs = Date.now()): void {
    this.events.push({ atMs, text, isPhase: false });
  }

  beginPhase(text: string): void {
    this.events.push({ atMs: Date.now(), text: `TEST: ${text}`, isPhase: true });
  }

  /** Notes the starts, elections, failed transfers, lost links and warnings in a broker's log. */
  readonly noteLogLine = (nodeId: number, line: string): void => {
    if (!/^\{.*\}$/.test(line)) return this.note(`broker ${nodeId}: ${line}`);
    const { time, level, msg, role, term, replicaSetId, peer, why } = JSON.parse(line);
    const atMs = Math.abs(Date.parse(time) - Date.now()) < CLOCK_SHIFT_MS_MIN ? Date.parse(time) : Date.now();
    if (msg === "role changed") {
      if (role === "leader") this.note(`broker ${nodeId} leads replica set ${replicaSetId} in term ${term}`, atMs);
    } else if (level === "warn" || level === "error" || (level === "info" && NOTED_MESSAGES.test(msg))) {
      const details = [peer && `broker ${peer}`, why].filter(Boolean).join(", ");
      this.note(`broker ${nodeId}: ${msg}${details && ` (${details})`}`, atMs);
    }
  };

  /** Notes the leaders that a client sees, until the next topic is watched. */
  watchLeaders(topic: Topic<Uint8Array>): void {
    this.#watched = topic;
    void this.#pollLeaders(topic);
  }

  async #pollLeaders(topic: Topic<Uint8Array>): Promise<void> {
    for (let before = ""; this.#watched === topic; await sleep(POLL_MS)) {
      const leaders = await topic.partitions().then(
        (partitions) => partitions.map(({ leader, term }) => `${leader ?? "none"} in term ${term}`).join(", "),
        () => "unknown",
      );
      if (leaders !== before) this.note(`the client's leaders of ${topic.name}: ${leaders}`);
      before = leaders;
    }
  }
}
