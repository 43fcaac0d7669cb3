import { join } from "node:path";
import { loadSync, type PackageDefinition } from "@grpc/proto-loader";

/** The folder `proto/` of the package. */
export const protoRoot = join(import.meta.dirname, "../../proto");

/** The files of the public protocol, relative to `protoRoot`. */
export const publicProtoFiles = [
  "quire/v1/produce.proto",
  "quire/v1/fetch.proto",
  "quire/v1/copy.proto",
  "quire/v1/group.proto",
  "quire/v1/queue.proto",
  "quire/v1/transaction.proto",
  "quire/v1/security.proto",
  "quire/v1/cluster.proto",
  "quire/v1/admin.proto",
  "quire/v1/operations.proto",
  "quire/v1/connection.proto",
  "quire/v1/statistics.proto",
  "quire/v1/amqp.proto",
  "quire/v1/mqtt.proto",
  "quire/v1/backup.proto",
] as const;

/**
 * Loads codecs from the `.proto` files with proto-loader, for comparison with this project's codecs. Names are in camel
 * case, and enums and 64-bit integers are numbers.
 */
export const loadProto = (files: readonly string[]): PackageDefinition =>
  loadSync([...files], { includeDirs: [protoRoot], longs: Number, defaults: true, oneofs: true });
