/** Lists the stalls of a run with the events that may explain them. All times are wall times. */

/** A shorter gap between two acknowledgements is within the time of a usual election. */
export const STALL_MS = 2_000;
const BEFORE_MS = 3_000;
const AFTER_MS = 500;

export interface Stall {
  /** As `topic/partition`. */
  readonly partition: string;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface RunEvent {
  readonly atMs: number;
  readonly text: string;
  /** A phase, such as a fault, lasts until the next one begins. */
  readonly isPhase: boolean;
}

interface Episode {
  readonly fromMs: number;
  toMs: number;
  readonly stalls: Stall[];
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

/** Stalls that overlap usually have one cause, and are described together. */
export function describeStalls(stalls: readonly Stall[], events: readonly RunEvent[]): string {
  const episodes: Episode[] = [];
  for (const stall of stalls.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = episodes.at(-1);
    if (last === undefined || stall.fromMs > last.toMs) episodes.push({ ...stall, stalls: [stall] });
    else {
      last.stalls.push(stall);
      last.toMs = Math.max(last.toMs, stall.toMs);
    }
  }
  const sorted = events.toSorted((a, b) => a.atMs - b.atMs);
  const longestMs = stalls.reduce((longest, { fromMs, toMs }) => Math.max(longest, toMs - fromMs), 0);
  return [
    ...episodes.map((episode) => describeEpisode(episode, sorted)),
    `stalls of ${seconds(STALL_MS)} or more: ${episodes.length}; the longest of one partition: ${seconds(longestMs)}`,
  ].join("\n\n");
}

function describeEpisode({ fromMs, toMs, stalls }: Episode, events: readonly RunEvent[]): string {
  const phase = events.findLast(({ atMs, isPhase }) => isPhase && atMs <= fromMs);
  const around = events.filter(
    (event) => event === phase || (event.atMs >= fromMs - BEFORE_MS && event.atMs <= toMs + AFTER_MS),
  );
  const ends = stalls.map((stall) => ({
    atMs: stall.toMs,
    text: `END: ${stall.partition} has acknowledged nothing for ${seconds(stall.toMs - stall.fromMs)}`,
  }));
  const lines = [...around, ...ends]
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ atMs, text }) => `${seconds(atMs - fromMs).padStart(10)}  ${text}`);
  return [`stall of ${seconds(toMs - fromMs)} from ${new Date(fromMs).toISOString()}`, ...lines].join("\n");
}
