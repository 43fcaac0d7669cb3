/**
 * The filters of simulated queue groups. Each job has a number from 0 to 3 in a header, and a filter names the lowest
 * number that matches.
 */
import { crc32 } from "node:zlib";
import type { Filter } from "../../../../src/base/filters/filter.ts";
import type { JobRecord } from "./job-record.ts";

export const LOTS = 4;

export const lotHeader = (value: string): Record<string, string> => ({ lot: String(crc32(value) % LOTS) });

export const filterFrom = (lotMin: number): Filter => ({ where: `lot >= ${lotMin}` });

/** Decides without the code of filters. The records of schedules have no header, so they match no filter. */
export const isJob = ({ lot = -1 }: JobRecord, filter: Filter | undefined): boolean =>
  filter === undefined || lot >= Number(filter.where?.split(" ").at(-1));
