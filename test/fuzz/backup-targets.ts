/** The parsers for the files of a backup. A chunk is decoded only if it matches the checksum in its manifest. */
import { decodeDocument, encodeDocument } from "../../src/backup/document.js";
import type { Target } from "./target.js";

export const backupTargets: readonly Target[] = [
  {
    name: "a manifest of a backup",
    valid: () => [{ clusterId: "one" }, { id: "20260131-080000-123", topics: [{ name: "orders", partitions: [] }] }].map((content) => encodeDocument(content)),
    parse: (bytes) => decodeDocument("the manifest", bytes),
    refusals: ["BACKUP_DAMAGED", "UNSUPPORTED"],
  },
];
