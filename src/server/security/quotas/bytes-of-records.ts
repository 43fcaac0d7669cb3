interface CountedRecord {
  readonly key?: Uint8Array | undefined;
  readonly value?: Uint8Array | undefined;
  readonly headers?:
    | readonly { readonly key?: string | undefined; readonly value?: Uint8Array | undefined }[]
    | undefined;
}

/** Returns the bytes that a quota counts for records that are not encoded as a batch. */
export function bytesOfRecords(records: readonly CountedRecord[]): number {
  let bytes = 0;
  for (const { key, value, headers = [] } of records) {
    bytes += (key?.length ?? 0) + (value?.length ?? 0);
    for (const header of headers) bytes += Buffer.byteLength(header.key ?? "") + (header.value?.length ?? 0);
  }
  return bytes;
}
