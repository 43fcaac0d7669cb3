import { readFileSync } from "node:fs";
import { packageFile } from "../base/package-file.ts";
import { ProtoReader } from "../wire/protobuf/proto-reader.ts";
import { bytesField } from "../wire/protobuf/tags.ts";

/**
 * The `.proto` files of the public services and their imports, as `google.protobuf.FileDescriptorSet`s, which `buf`
 * creates when the package is built.
 */
const DESCRIPTOR_SETS = [packageFile("dist/src/api/protocol.binpb"), packageFile("dist/src/api/health.binpb")];
const FileDescriptorSet = { file: bytesField(1) } as const;
const FileDescriptorProto = { name: bytesField(1), package: bytesField(2), dependency: bytesField(3) } as const;
/** The fields of a file that contain its messages, enums and services. Each of these has its name in field 1. */
const DEFINITIONS: readonly number[] = [4, 5, 6].map(bytesField);

interface ProtoFile {
  readonly name: string;
  readonly imports: readonly string[];
  /** The full names of the top-level messages, enums and services. */
  readonly symbols: readonly string[];
  /** The serialized `FileDescriptorProto`. */
  readonly bytes: Buffer;
}

/** Finds the `.proto` files that reflection serves. */
export class ProtoFiles {
  readonly #byName = new Map<string, ProtoFile>();
  readonly #bySymbol = new Map<string, ProtoFile>();

  constructor() {
    for (const set of DESCRIPTOR_SETS) {
      for (const file of fieldsOf(readFileSync(set), FileDescriptorSet.file).map(fileOf)) {
        this.#byName.set(file.name, file);
        for (const symbol of file.symbols) this.#bySymbol.set(symbol, file);
      }
    }
  }

  /**
   * Returns the name of the file that defines a symbol. For a method, field or nested type, it is the file of the
   * top-level definition.
   */
  nameOfFileWith(symbol: string): string | undefined {
    for (const [defined, { name }] of this.#bySymbol)
      if (symbol === defined || symbol.startsWith(`${defined}.`)) return name;
    return undefined;
  }

  /**
   * Returns the serialized file, followed by all files that it imports directly or indirectly. Empty if there is no
   * such file.
   */
  withImports(name: string): Buffer[] {
    const names = new Set([name]);
    for (const each of names) for (const imported of this.#byName.get(each)?.imports ?? []) names.add(imported);
    return [...names].flatMap((each) => this.#byName.get(each)?.bytes ?? []);
  }
}

function fileOf(bytes: Buffer): ProtoFile {
  const nameOf = (message: Buffer): string => String(fieldsOf(message, FileDescriptorProto.name)[0]);
  const scope = String(fieldsOf(bytes, FileDescriptorProto.package)[0]);
  const symbols = DEFINITIONS.flatMap((tag) => fieldsOf(bytes, tag)).map(
    (definition) => `${scope}.${nameOf(definition)}`,
  );
  return { name: nameOf(bytes), imports: fieldsOf(bytes, FileDescriptorProto.dependency).map(String), symbols, bytes };
}

/** Returns the values of a field of a message, whose type is a text or a message. */
function fieldsOf(message: Buffer, wanted: number): Buffer[] {
  const values: Buffer[] = [];
  const reader = new ProtoReader(message);
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === wanted) values.push(reader.bytes());
    else reader.skip(tag);
  }
  return values;
}
