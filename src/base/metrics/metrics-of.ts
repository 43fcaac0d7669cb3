import type { Metrics } from "../ports.ts";
import type { MetricTable } from "./metrics.ts";

/**
 * Returns the same port, typed with the names and labels of a protocol's table. The table must be listed in
 * installed/metrics.ts.
 */
export const metricsOf = <Table extends MetricTable>(metrics: Metrics, _table: Table): Metrics<Table> =>
  metrics as unknown as Metrics<Table>;
