import { ResponseCode } from "./command.js";
import type { HandlerRow } from "./edge.js";
import { RemotingRefusal } from "./refusal.js";

const REMEDIES: readonly { readonly codes: readonly number[]; readonly remedy: string }[] = [
  { codes: [12, 33], remedy: 'messages cannot be found by key or id; use "quire consume" with a filter' },
  { codes: [17, 215, 216], remedy: 'create and delete topics with "quire topic", or set rocketmq.autoCreateTopics' },
  { codes: [324, 325], remedy: "request and reply is not served; send the reply to a topic of its own" },
  {
    codes: [400, 401, 200_050, 200_051, 200_052, 200_053, 200_054, 200_055, 200_151],
    remedy: "POP consumers are not served; leave clientRebalance on, or use a gRPC consumer",
  },
];
const OTHERWISE = 'it serves producers and consumers, so administer it with the command "quire" or its console';

/** The row of all codes that the table of handlers lacks. */
export const unsupported: HandlerRow = {
  name: "Unsupported",
  async handle(_edge, { code }) {
    const remedy = REMEDIES.find(({ codes }) => codes.includes(code))?.remedy ?? OTHERWISE;
    throw new RemotingRefusal(
      ResponseCode.REQUEST_CODE_NOT_SUPPORTED,
      `Quire does not support the request code ${code}: ${remedy}`,
    );
  },
};
