import { table } from "../../../src/cli/output/print.ts";
import type { ProcessReport, Rates, Report, Table } from "./report.ts";

/** Smaller sites of bytes are left out, as a share of their table. */
const SITE_SHARE_MIN = 0.01;

const shown = (value: number | undefined, factor: number, digits: number): string =>
  value === undefined
    ? "–"
    : (value * factor).toLocaleString("en", { minimumFractionDigits: digits, maximumFractionDigits: digits });

function timeTables({ total, stages, sites }: Table): string[] {
  const head = ["µs/batch", "ns/byte", "%"];
  const cells = ({ perBatch, perByte, perSecond }: Rates): string[] => [
    shown(perBatch, 1e6, 1),
    shown(perByte, 1e9, 2),
    shown(perSecond / (total.perSecond || 1), 100, 1),
  ];
  const stageRows = [...stages, { stage: "total", ...total }].map((line) => [...cells(line), line.stage]);
  const siteRows = sites.map((line) => [...cells(line), line.stage, line.site]);
  return [table([...head, "Time by stage"], stageRows), table([...head, "Time by site", ""], siteRows)];
}

function bytesTable(title: string, bytes: Table | undefined): string[] {
  if (bytes === undefined) return [];
  const { total, sites } = bytes;
  const cells = ({ perBatch, perByte, perSecond }: Rates): string[] => [
    shown(perBatch, 1, 0),
    shown(perByte, 1, 3),
    shown(perSecond, 1e-6, 1),
  ];
  const rows = sites
    .filter(({ perSecond }) => perSecond >= SITE_SHARE_MIN * total.perSecond)
    .map((line) => [...cells(line), line.stage, line.site]);
  return [table(["B/batch", "B/byte", "MB/s", title, ""], [...rows, [...cells(total), "total", ""]])];
}

function processParts({ name, loopKernelShare, time, objects, buffers, copies, checksums }: ProcessReport): string[] {
  const kernel =
    loopKernelShare === undefined
      ? ""
      : `; the kernel has ${shown(loopKernelShare, 100, 0)} % of the event loop's time`;
  return [
    `== ${name}: ${shown(time.total.perSecond, 100, 1)} % of a core${kernel}`,
    ...timeTables(time),
    ...bytesTable("New objects", objects),
    ...bytesTable("New buffers", buffers),
    ...bytesTable("Copies", copies),
    ...bytesTable("Checksums", checksums),
  ];
}

function trafficText(traffic: Report["trafficPerSecond"]): string {
  if (traffic === undefined)
    return (
      "A broker has ended during the profile, and its count of batches is lost. " +
      "There are no figures per batch and byte."
    );
  const { batches, records, bytes } = traffic;
  if (batches === 0) return "The brokers got no batches.";
  return (
    `${shown(bytes, 1e-6, 1)} MB/s and ${shown(records, 1, 0)} records/s, ` +
    `in ${shown(batches, 1, 0)} batches/s of ${shown(bytes / batches, 1, 0)} bytes. ` +
    "All figures are per batch and byte of the whole cluster; ns/byte equals s/GB."
  );
}

export const formatReport = (title: string, { trafficPerSecond, processes }: Report): string =>
  [`${title}\n${trafficText(trafficPerSecond)}`, ...processes.flatMap(processParts)].join("\n\n");
