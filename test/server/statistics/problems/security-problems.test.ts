import assert from "node:assert/strict";
import { test } from "node:test";
import type { CertificateReport } from "../../../../src/core/links/broker-report.ts";
import { ObservedCluster } from "./observed-cluster.ts";

const DAY_MS = 86_400_000;

const problemsOf = (cluster: ObservedCluster): string[] =>
  cluster.after(1).map(({ kind, summary }) => `${kind} ${summary.replace(/\d{4}-\d\d-\d\d/, "DAY")}`);

test("brokers that lack the same protection are one problem, which ends when they have it", () => {
  const cluster = new ObservedCluster();
  for (const nodeId of [1, 3]) cluster.report(nodeId, { lacksTls: true, lacksLogins: true });
  cluster.report(2, { lacksLogins: true });
  assert.deepEqual(problemsOf(cluster), [
    "BROKER_INSECURE Brokers 1, 3 listen beyond loopback and do not require TLS or logins",
    "BROKER_INSECURE Broker 2 listens beyond loopback and does not require logins",
  ]);
  for (const nodeId of [1, 2, 3]) cluster.report(nodeId, { lacksTls: false, lacksLogins: false });
  assert.deepEqual(problemsOf(cluster), []);
});

test("a certificate is a warning from 30 days before it expires, and critical afterwards", () => {
  const cluster = new ObservedCluster();
  const expire = (nodeId: number, days: Readonly<Record<string, number>>): void => {
    const certificates = Object.entries(days).map(
      ([kind, left]): CertificateReport => ({ kind, expiresMs: cluster.nowMs + left * DAY_MS }),
    );
    cluster.report(nodeId, { certificates });
  };
  expire(1, { broker: 30.1, authority: 30.1, client_authority: 30.1 });
  assert.deepEqual(problemsOf(cluster), []);
  expire(1, { broker: 29.9, authority: 100, client_authority: 12 });
  expire(2, { broker: 29.9, authority: 12, client_authority: 12 });
  expire(3, { broker: -1, authority: 100 });
  assert.deepEqual(problemsOf(cluster), [
    "CERTIFICATE_EXPIRED The certificate of broker 3 expired on DAY",
    "CERTIFICATE_EXPIRING The certificates of brokers 1, 2 expire on DAY, in 30 d",
    "CERTIFICATE_EXPIRING An authority of brokers 1, 2 expires on DAY, in 12 d",
  ]);
});
