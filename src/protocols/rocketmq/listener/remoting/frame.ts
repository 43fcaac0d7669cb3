/**
 * A frame is its length in four bytes, the form of its header in one, the header's length in three, the header, and the
 * body.
 */

import { isJsonObject } from "../../../../base/is-json-object.ts";
import { KIB, MIB } from "../../../../base/limits.ts";
import { zeroedBuffer } from "../../../../base/own-buffer.ts";
import { formatCount } from "../../../../base/text/format.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import type { Command, Fields } from "./command.ts";

export type HeaderForm = "json" | "binary";

export interface Frame extends Command {
  readonly form: HeaderForm;
  readonly isResponse: boolean;
  readonly remark: string;
}

export interface OutgoingFrame {
  readonly code: number;
  readonly opaque: number;
  readonly flag: number;
  readonly remark?: string | undefined;
  readonly fields?: Fields | undefined;
  readonly body?: Buffer | readonly Buffer[] | undefined;
}

export const FrameFlag = { response: 1, oneWay: 2 } as const;

/** RocketMQ's own limit. */
const FRAME_BYTES_MAX = 16 * MIB;
/** Holds the largest properties, also if JSON needs six bytes for each of their characters. */
const HEADER_BYTES_MAX = 256 * KIB;
/** Several times as many as any request has. */
const FIELDS_MAX = 256;
/** The number of RocketMQ 5.3.3. Clients refuse to send SQL filters to a broker below 4.1. */
const VERSION = 479;
const BINARY_FIXED_BYTES = 21;
/** The first two bytes of a TLS connection, as the high half of a length. */
const TLS_START = 0x1603;
/** By their numbers in a binary header. */
const LANGUAGES = "JAVA CPP DOTNET PYTHON DELPHI ERLANG RUBY OTHER HTTP GO PHP OMS RUST NODE_JS".split(" ");
const EMPTY = Buffer.alloc(0);

const malformed = (why: string): ConnectionRefusal => new ConnectionRefusal("malformed", why);

/** @throws ConnectionRefusal */
export function checkFrameLength(length: number): void {
  if (length >> 16 === TLS_START) throw malformed("the client uses TLS, and this broker has no certificate");
  if (length < 0) throw malformed(`a frame has the length ${length}`);
  if (length <= FRAME_BYTES_MAX) return;
  throw new ConnectionRefusal(
    "too_large",
    `a frame has ${formatCount(length)} bytes; the limit is ${formatCount(FRAME_BYTES_MAX)}: send smaller messages`,
  );
}

/** Takes a frame without its length. @throws ConnectionRefusal */
export function decodeFrame(bytes: Buffer): Frame {
  if (bytes.length < 4) throw malformed(`a frame has only ${bytes.length} bytes`);
  const end = 4 + bytes.readUIntBE(1, 3);
  if (end > bytes.length) throw malformed("a header is longer than its frame");
  if (end > HEADER_BYTES_MAX)
    throw new ConnectionRefusal("too_large", `a header has more than ${HEADER_BYTES_MAX} bytes; send fewer properties`);
  // An empty slice would keep the socket's whole chunk in memory during a long poll.
  const body = end === bytes.length ? EMPTY : bytes.subarray(end);
  if (bytes[0] === 0) return decodeJson(bytes.toString("utf8", 4, end), body);
  if (bytes[0] === 1) return decodeBinary(bytes.subarray(4, end), body);
  throw malformed(`a header has the unknown form ${bytes[0]}`);
}

const isInt32 = (value: unknown): value is number => typeof value === "number" && (value | 0) === value;

function decodeJson(text: string, body: Buffer): Frame {
  let header: unknown;
  try {
    header = JSON.parse(text);
  } catch {
    throw malformed("a header is not JSON");
  }
  if (!isJsonObject(header)) throw malformed("a header is not a JSON object");
  const { code, opaque = 0, flag = 0, version = 0, language, remark, extFields } = header;
  if (!isInt32(code) || !isInt32(opaque) || !isInt32(flag) || !isInt32(version))
    throw malformed("the code, opaque, flag or version of a header is not a number of 32 bits");
  return {
    form: "json",
    code,
    opaque,
    isResponse: (flag & FrameFlag.response) !== 0,
    isOneWay: (flag & FrameFlag.oneWay) !== 0,
    version,
    language: typeof language === "string" && LANGUAGES.includes(language) ? language : "OTHER",
    remark: typeof remark === "string" ? remark : "",
    fields: jsonFields(extFields ?? {}),
    body,
  };
}

/** Some clients write numbers without quotes. */
function jsonFields(given: unknown): Command["fields"] {
  if (!isJsonObject(given)) throw malformed("the extFields of a header are not a JSON object");
  const fields = given as Record<string, unknown>;
  let count = 0;
  for (const name in fields) {
    const value = fields[name];
    if (++count > FIELDS_MAX) throw tooManyFields();
    if (typeof value === "string") continue;
    if (typeof value === "object" && value !== null) throw malformed("a field of a header is not text");
    fields[name] = value === null ? undefined : String(value);
  }
  return fields as Command["fields"];
}

function decodeBinary(header: Buffer, body: Buffer): Frame {
  if (header.length < BINARY_FIXED_BYTES) throw malformed(`a binary header has only ${header.length} bytes`);
  const flag = header.readInt32BE(9);
  const remarkEnd = endOf(header, 13, 4);
  if (endOf(header, remarkEnd, 4) !== header.length) throw malformed("a binary header has bytes after its fields");
  const fields: Record<string, string> = {};
  for (let at = remarkEnd + 4, count = 0; at < header.length;) {
    if (++count > FIELDS_MAX) throw tooManyFields();
    const nameEnd = endOf(header, at, 2);
    const valueEnd = endOf(header, nameEnd, 4);
    fields[header.toString("utf8", at + 2, nameEnd)] = header.toString("utf8", nameEnd + 4, valueEnd);
    at = valueEnd;
  }
  return {
    form: "binary",
    code: header.readInt16BE(0),
    opaque: header.readInt32BE(5),
    isResponse: (flag & FrameFlag.response) !== 0,
    isOneWay: (flag & FrameFlag.oneWay) !== 0,
    version: header.readInt16BE(3),
    language: LANGUAGES[header.readUInt8(2)] ?? "OTHER",
    remark: header.toString("utf8", 17, remarkEnd),
    fields,
    body,
  };
}

/** Returns the end of the item whose length is at `at`. */
function endOf(header: Buffer, at: number, lengthBytes: number): number {
  const start = at + lengthBytes;
  const end = start > header.length ? start : start + header.readUIntBE(at, lengthBytes);
  if (end > header.length) throw malformed("an item of a binary header is longer than the header");
  return end;
}

const tooManyFields = (): ConnectionRefusal => malformed(`a header has more than ${FIELDS_MAX} fields`);

/** Returns the parts of a frame with its length. The body is not copied. */
export function encodeFrame(form: HeaderForm, frame: OutgoingFrame): Buffer[] {
  const { body } = frame;
  const head = form === "json" ? jsonHead(frame) : binaryHead(frame);
  const parts = body === undefined ? [head] : Buffer.isBuffer(body) ? [head, body] : [head, ...body];
  let bytes = 0;
  for (const part of parts) bytes += part.length;
  head.writeInt32BE(bytes - 4, 0);
  head.writeInt32BE(head.length - 8, 4);
  head[4] = form === "json" ? 0 : 1;
  return parts;
}

/** The first eight bytes are left for the lengths. */
function jsonHead({ code, opaque, flag, remark, fields }: OutgoingFrame): Buffer {
  let list = "";
  for (const name in fields) {
    const value = fields[name];
    if (value === undefined) continue;
    list += `${list && ","}"${name}":${typeof value === "string" ? JSON.stringify(value) : `"${value}"`}`;
  }
  return Buffer.from(
    `00000000{"code":${code},"extFields":{${list}},"flag":${flag},"language":"JAVA","opaque":${opaque},` +
      `${remark ? `"remark":${JSON.stringify(remark)},` : ""}"serializeTypeCurrentRPC":"JSON","version":${VERSION}}`,
  );
}

function binaryHead({ code, opaque, flag, remark = "", fields = {} }: OutgoingFrame): Buffer {
  const texts = Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : [name, String(value)]));
  // A name has two bytes of length, and its value four.
  const fieldsBytes = texts.reduce((sum, text) => sum + 3 + Buffer.byteLength(text), 0);
  const head = zeroedBuffer(8 + BINARY_FIXED_BYTES + Buffer.byteLength(remark) + fieldsBytes);
  head.writeInt16BE(code, 8);
  head.writeInt16BE(VERSION, 11);
  head.writeInt32BE(opaque, 13);
  head.writeInt32BE(flag, 17);
  let at = head.writeInt32BE(fieldsBytes, writeText(head, remark, 21, 4));
  for (const [index, text] of texts.entries()) at = writeText(head, text, at, index % 2 === 0 ? 2 : 4);
  return head;
}

function writeText(head: Buffer, text: string, at: number, lengthBytes: number): number {
  const bytes = head.write(text, at + lengthBytes);
  return head.writeUIntBE(bytes, at, lengthBytes) + bytes;
}
