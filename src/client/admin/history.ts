import type { GetHistoryResponse } from "../../wire/generated/messages.ts";

/** What a history is about: the cluster, a broker, a topic, a consumer group, or a queue group of a topic. */
export type HistorySubject =
  | "cluster"
  | { readonly nodeId: number }
  | { readonly topic: string }
  | { readonly group: string }
  | { readonly kafkaGroup: string }
  | { readonly topic: string; readonly queue: string };

/** A history that ends at present. */
export interface History {
  /** The time at which the first value begins, in milliseconds since 1970. */
  readonly startMs: number;
  /** The time in milliseconds that each value covers. */
  readonly stepMs: number;
  /**
   * The mean values of each quantity, by name; undefined where a value is unknown. `Series.name` in `statistics.proto`
   * lists the quantities. Empty if the brokers do not keep the history of the subject.
   */
  readonly series: Readonly<Record<string, readonly (number | undefined)[]>>;
}

/** @internal */
export const historyOf = ({ startMs, stepMs, series }: GetHistoryResponse): History => ({
  startMs,
  stepMs,
  series: Object.fromEntries(
    series.map(({ name, values }) => [name, values.map((value) => (Number.isNaN(value) ? undefined : value))]),
  ),
});
