/** The codec of Work requests, with results as the generated codec has them. */
import { PackedResults } from "../../src/base/queues/packed-results.js";
import { workRequestCodec } from "../../src/wire/codecs/work-codec.js";
import type { WorkRequest } from "../../src/wire/generated/messages.js";
import type { Codec } from "../../src/wire/method.js";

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
