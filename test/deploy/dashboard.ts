import { readFileSync } from "node:fs";

interface Target {
  readonly expr: string;
  readonly legendFormat?: string;
}
interface Panel {
  readonly id: number;
  readonly type: string;
  readonly title: string;
  readonly description?: string;
  readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
  readonly targets?: readonly Target[];
}
interface Dashboard {
  readonly panels: readonly Panel[];
  readonly annotations: { readonly list: readonly Target[] };
  readonly templating: { readonly list: readonly { readonly name: string; readonly definition?: string }[] };
}

export const dashboardText: string = readFileSync("deploy/grafana.json", "utf8");
export const dashboard = JSON.parse(dashboardText) as Dashboard;

/**
 * Replaces the variables as Grafana does: with the cluster of `deploy/prometheus.yml`, and all its topics and groups.
 */
const filled = (expression: string): string =>
  expression.replaceAll("$__rate_interval", "1m").replaceAll("$cluster", "production").replaceAll(/\$\w+/g, ".*");

/** The queries of the dashboard, each with the title of its panel and the labels that its legend shows. */
export const dashboardQueries: readonly {
  readonly title: string;
  readonly expression: string;
  readonly labels: readonly string[];
}[] = [
  ...dashboard.panels.flatMap(({ title, targets = [] }) => targets.map((target) => ({ title, ...target }))),
  ...dashboard.annotations.list.map(({ expr }) => ({ title: "annotations", expr, legendFormat: "" })),
  ...dashboard.templating.list.flatMap(({ name, definition = "" }) => {
    const [, expr, label] = /^label_values\((.+), (\w+)\)$/.exec(definition) ?? [];
    return expr === undefined ? [] : [{ title: name, expr, legendFormat: `{{${label}}}` }];
  }),
].map(({ title, expr, legendFormat = "" }) => ({
  title,
  expression: filled(expr),
  labels: [...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, label = ""]) => label),
}));
