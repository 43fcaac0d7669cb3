// Copies a label of this pod's node to a file. Kubernetes tells a pod the name of its node, but not its labels.
import { readFileSync, writeFileSync } from "node:fs";

const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, NODE_NAME: node, RACK_LABEL: label } = process.env;
const answer = await fetch(`https://${host.includes(":") ? `[${host}]` : host}:${port}/api/v1/nodes/${node}`, {
  headers: { authorization: `Bearer ${readFileSync("/run/quire/api/token", "utf8")}` },
  signal: AbortSignal.timeout(30_000),
});
const rack = answer.ok ? (await answer.json()).metadata.labels?.[label] : undefined;
if (!rack) {
  console.error(answer.ok ? `node ${node} has no label ${label}; add it, or correct rackLabel` : `cannot read node ${node}: ${await answer.text()}`);
  process.exit(1);
}
writeFileSync("/run/quire/rack/name", rack);
