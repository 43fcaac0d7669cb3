import type { CallStep } from "./active-call.ts";
import { UndecodedRequest } from "./undecoded-request.ts";

/** Decodes the request of a client. The steps before this one, such as the login, see only its length. */
export const decodeRequest: CallStep = (call) => {
  if (call.request instanceof UndecodedRequest) call.request = call.request.decode();
};
