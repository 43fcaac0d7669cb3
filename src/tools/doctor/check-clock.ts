import { formatDuration } from "../../base/text/format.ts";
import { AGREEMENT_MS } from "../../core/cluster/cluster-time.ts";
import { type Finding, ok, problem, skipped, warning } from "./finding.ts";

export interface Clocks {
  readonly nowMs: number;
  /** The cluster time that the broker has saved last. */
  readonly savedMs: number | undefined;
  /** For each broker that has answered, its clock minus the clock of this machine. */
  readonly peers: readonly { readonly name: string; readonly aheadMs: number }[];
}

/** The clocks of other brokers are known to a second. */
const DRIFT_MS_MAX = 5_000;
const SET_CLOCK = {
  remedy: "Let NTP set the clock of the machine that is wrong.",
  command: "sudo timedatectl set-ntp true",
};

export function checkClock({ nowMs, savedMs, peers }: Clocks): Finding[] {
  const findings: Finding[] = [];
  if (savedMs !== undefined && savedMs - nowMs >= AGREEMENT_MS) {
    const meaning =
      "The clock was set back, or was ahead earlier. " +
      "Certificates may seem invalid, and one or two brokers cannot outvote the wrong time.";
    findings.push(
      problem("clock", `the clock is ${formatDuration(savedMs - nowMs)} behind the time that the broker saved last`, {
        meaning,
        ...SET_CLOCK,
      }),
    );
  }
  for (const { name, aheadMs } of peers) {
    if (Math.abs(aheadMs) <= DRIFT_MS_MAX) continue;
    const summary = `the clock is ${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? "behind" : "ahead of"} that of ${name}`;
    const meaning =
      "Retention, delays and schedules follow the clocks of the majority. " +
      `Clocks that differ by ${formatDuration(AGREEMENT_MS)} do not count as agreeing.`;
    findings.push((Math.abs(aheadMs) >= AGREEMENT_MS ? problem : warning)("clock", summary, { meaning, ...SET_CLOCK }));
  }
  if (findings.length > 0) return findings;
  if (peers.length > 0) return [ok("clock", `agrees with ${peers.map(({ name }) => name).join(", ")}`)];
  if (savedMs === undefined) return [skipped("clock", "there is no saved time, and no other broker has answered")];
  return [ok("clock", `${formatDuration(Math.max(0, nowMs - savedMs))} after the time that the broker saved last`)];
}
