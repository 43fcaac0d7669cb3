import { signal } from "@preact/signals";
import type { ClusterAnswer } from "../../api/messages.ts";
import { browserClock } from "../browser-clock.ts";
import type { Polled } from "./polled.ts";

/**
 * The state of the cluster, which the frame of the page requests for all views. It stays empty for a user who may not
 * describe the cluster.
 */
export const cluster = signal<Polled<ClusterAnswer>>({
  answer: undefined,
  receivedMs: 0,
  askedMs: undefined,
  error: undefined,
  retry: () => {},
});

/**
 * The time of the cluster's last measurement. Ages are counted from it, because the clock of this computer may differ.
 */
export const measuredMs = (): number => cluster.value.answer?.measuredMs ?? browserClock.wallMs();
