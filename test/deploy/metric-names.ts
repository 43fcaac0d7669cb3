import { installedMetrics as metrics } from "../../src/installed/metrics.ts";

/** The metrics of Node processes come from `prom-client`, and `up` from Prometheus. */
const SELECTOR = /((?:\w+:)?(?:quire|nodejs|process)_\w+(?::\w+)?|\bup\b)(?:\{([^}]*)\})?/g;
/** Prometheus adds them to every metric of a broker. */
const TARGET_LABELS = ["cluster", "instance", "job"];

const exported = new Map(
  Object.entries(metrics).flatMap(([name, { type, labels }]): [string, readonly string[]][] =>
    type === "histogram"
      ? ["bucket", "sum", "count"].map((part) => [`${name}_${part}`, part === "bucket" ? [...labels, "le"] : labels])
      : [[name, labels]],
  ),
);

/** The metrics in an expression, each with the labels by which the expression selects. */
export function metricsIn(expression: string): { readonly name: string; readonly labels: readonly string[] }[] {
  return [...expression.matchAll(SELECTOR)].map(([, name = "", matchers = ""]) => ({
    name,
    labels: [...matchers.matchAll(/(\w+)\s*[=!]/g)].map(([, label = ""]) => label),
  }));
}

/** Returns what the expressions read although no broker exports it, and `recorded` does not contain it. */
export function unknownMetrics(expressions: readonly string[], recorded: readonly string[]): string[] {
  const unknown = expressions.flatMap(metricsIn).flatMap(({ name, labels }) => {
    if (!name.startsWith("quire_")) return !name.includes(":") || recorded.includes(name) ? [] : [name];
    const known = exported.get(name);
    if (known === undefined) return [name];
    return labels.filter((label) => ![...known, ...TARGET_LABELS].includes(label)).map((label) => `${name}{${label}}`);
  });
  return [...new Set(unknown)];
}
