/** The fields that may make a request exceed the usual size. */
import { MalformedError, ProtoReader } from "../protobuf/proto-reader.ts";
import { WireType } from "../protobuf/tags.ts";

/** The numbers of the nested fields that lead to the bytes of a batch or of a value. */
export type ContentPath = readonly number[];

/** A member of the definition with which a server gets a method. */
export interface LargeRequestRule {
  /** Lets a request exceed the usual size by the content at this path. */
  readonly contentPath?: ContentPath | undefined;
}

/**
 * Whether a request is well-formed, and has at most `bytesMax` beside the fields at the end of `path`. Decoders do not
 * look into those fields. All other bytes can become objects of 45 times their size.
 */
export function isMostlyContent(request: Buffer, path: ContentPath, bytesMax: number): boolean {
  let contentBytes = 0;
  const walk = (reader: ProtoReader, depth: number): boolean => {
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag >>> 3 !== path[depth] || (tag & 7) !== WireType.bytes) reader.skip(tag);
      else if (depth === path.length - 1) contentBytes -= reader.span() - reader.position;
      else if (!walk(reader.message(), depth + 1)) return false;
      if (reader.position - contentBytes > bytesMax) return false;
    }
    return true;
  };
  try {
    return walk(new ProtoReader(request), 0);
  } catch (thrown) {
    if (thrown instanceof MalformedError) return false;
    throw thrown;
  }
}
