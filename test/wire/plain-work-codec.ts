/** The codec of Work requests, with results as the generated codec has them. */
import { PackedResults } from "../../src/base/queues/packed-results.ts";
import { workRequestCodec } from "../../src/wire/codecs/work-codec.ts";
import type { WorkRequest } from "../../src/wire/generated/messages.ts";
import type { Codec } from "../../src/wire/method.ts";

export const plainWorkRequestCodec: Codec<WorkRequest> = {
  encode: (request) =>
    workRequestCodec.encode({
      ...request,
      settlements: request.settlements?.map((each) => ({ ...each, results: PackedResults.of(each.results ?? []) })),
    }),
  decode(bytes) {
    const request = workRequestCodec.decode(bytes);
    const settlements = request.settlements.map((each) => ({
      ...each,
      results: each.results.toJSON().map((result) => Buffer.from(result ?? "", "base64")),
    }));
    return { ...request, settlements };
  },
};
