/** The parsers for the files of a backup. A chunk is decoded only if it matches the checksum in its manifest. */

import { decodeCursor, encodeCursor } from "../../src/core/broker/backup/details/details-cursor.ts";
import { decodeDetails, encodeDetails } from "../../src/core/broker/backup/details/details-page.ts";
import { DirectBody } from "../../src/core/object-store/direct-body.ts";
import { decodeDocument, encodeDocument } from "../../src/tools/backup/document.ts";
import { DETAILS, POSTPONEMENTS } from "../support/job-details.ts";
import type { Target } from "./target.ts";

export const backupTargets: readonly Target[] = [
  {
    name: "a manifest of a backup",
    valid: () =>
      [{ clusterId: "one" }, { id: "20260131-080000-123", topics: [{ name: "orders", partitions: [] }] }].map(
        (content) => encodeDocument(content),
      ),
    parse: (bytes) => decodeDocument("the manifest", bytes),
    refusals: ["BACKUP_DAMAGED", "UNSUPPORTED"],
  },
  {
    name: "a page of job details",
    valid: () => [DETAILS, POSTPONEMENTS].map(encodeDetails),
    parse: decodeDetails,
    refusals: ["INVALID_FIELD", "UNSUPPORTED"],
  },
  {
    name: "a cursor of job details",
    valid: () => [Buffer.of(1, 2, 3, 4, 5, 6, 7, 8, 1, 2, 3)],
    parse: (bytes) => encodeCursor(decodeCursor(bytes, 1)),
    refusals: ["INVALID_FIELD"],
  },
  {
    name: "the start of an answer of an object store",
    valid: () => [Buffer.from("HTTP/1.1 206 Partial Content\r\nContent-Length: 4\r\n\r\nbody")],
    parse: (bytes) => new DirectBody(Buffer.alloc(8)).take(bytes),
    refusals: [],
  },
];
