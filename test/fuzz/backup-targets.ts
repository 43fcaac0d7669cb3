/** The parsers for the files of a backup. A chunk is decoded only if it matches the checksum in its manifest. */

import { decodeCursor, encodeCursor } from "../../src/core/broker/backup/details/details-cursor.js";
import { decodeDetails, encodeDetails } from "../../src/core/broker/backup/details/details-page.js";
import { recordCodec } from "../../src/node/record-codec.js";
import { checkPage } from "../../src/protocols/mqtt/state/sessions/backup/saved-rows.js";
import { decodeHalfPage } from "../../src/protocols/rocketmq/state/half-captures.js";
import { decodeDocument, encodeDocument } from "../../src/tools/backup/document.js";
import { SAVED_ROWS } from "../protocols/mqtt/support/saved-rows.js";
import { halfMessage } from "../protocols/rocketmq/support/half-message.js";
import { DETAILS, POSTPONEMENTS } from "../support/job-details.js";
import type { Target } from "./target.js";

export const backupTargets: readonly Target[] = [
  {
    name: "a manifest of a backup",
    valid: () => [{ clusterId: "one" }, { id: "20260131-080000-123", topics: [{ name: "orders", partitions: [] }] }].map((content) => encodeDocument(content)),
    parse: (bytes) => decodeDocument("the manifest", bytes),
    refusals: ["BACKUP_DAMAGED", "UNSUPPORTED"],
  },
  {
    name: "a page of saved MQTT sessions",
    valid: () => [Buffer.from(JSON.stringify(SAVED_ROWS))],
    parse: (bytes) => {
      checkPage(bytes.toString(), () => true);
      return bytes;
    },
    refusals: ["INVALID_FIELD"],
  },
  {
    name: "a page of half messages",
    valid: () => [Buffer.from(JSON.stringify([halfMessage(1)]))],
    parse: (bytes) => decodeHalfPage(bytes, 0, recordCodec),
    refusals: ["INVALID_FIELD"],
  },
  { name: "a page of job details", valid: () => [DETAILS, POSTPONEMENTS].map(encodeDetails), parse: decodeDetails, refusals: ["INVALID_FIELD", "UNSUPPORTED"] },
  {
    name: "a cursor of job details",
    valid: () => [Buffer.of(1, 2, 3, 4, 5, 6, 7, 8, 1, 2, 3)],
    parse: (bytes) => encodeCursor(decodeCursor(bytes, 1)),
    refusals: ["INVALID_FIELD"],
  },
];
