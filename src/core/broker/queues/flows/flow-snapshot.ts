/**
 * A job of a flow in a snapshot. Format (`bytes.ts`): offset, link, job id, due time, its ends with their groups, and
 * an end or 0 for each child.
 */
import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { corruptEntry } from "../../formats/corrupt-entry.ts";
import { readLink, writeLink } from "../../formats/flow-link-bytes.ts";
import { END_STATES, FlowJob, type JobEnd } from "./flow-job.ts";

export function writeFlowJob(writer: ByteWriter, { offset, link, jobId, dueMs, ends, childEnds }: FlowJob): void {
  writer.number(offset);
  writeLink(writer, link);
  writeText(writer, jobId);
  writer.number(dueMs);
  writer.number(ends.length);
  for (const { group, end } of ends) {
    writer.number(group);
    writeEnd(writer, end);
  }
  for (const end of childEnds) writeEnd(writer, end);
}

export function writeEnd(writer: ByteWriter, end: JobEnd | undefined): void {
  if (end === undefined) return writer.number(0);
  writer.number(END_STATES.indexOf(end.state) + 1);
  writer.number(end.version);
  writer.signed(end.offset);
  writeText(writer, end.jobId);
  writer.latin1(end.result);
  writeText(writer, end.error);
}

/** Most texts are empty, and need no buffer. */
const writeText = (writer: ByteWriter, text: string): void => (text === "" ? writer.number(0) : writer.text(text));

export function readFlowJob(reader: ByteReader): FlowJob {
  const job = new FlowJob(reader.number(), readLink(reader), { jobId: reader.text(), dueMs: reader.number() });
  for (let left = reader.number(); left > 0; left--) job.setEnd(reader.number(), readEnd(reader, reader.number()));
  for (const position of job.childEnds.keys()) {
    const code = reader.number();
    if (code !== 0) job.setChildEnd(position, readEnd(reader, code));
  }
  return job;
}

export function readEnd(reader: ByteReader, code: number): JobEnd {
  const state = END_STATES[code - 1];
  if (state === undefined) throw corruptEntry("a job of a flow has an unknown state");
  return {
    state,
    version: reader.number(),
    offset: reader.signed(),
    jobId: reader.text(),
    result: reader.latin1(),
    error: reader.text(),
  };
}
