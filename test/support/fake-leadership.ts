import { term } from "../../src/base/ids.ts";
import { Leadership } from "../../src/core/replica/leadership.ts";
import type { Replica } from "../../src/core/replica/replica-ports.ts";

/** Returns a leadership that lasts until it is closed. */
export const leadershipOf = (propose: Replica["propose"] = () => {}, number = 1): Leadership =>
  new Leadership({ role: "leader", term: term(number), failure: undefined, propose });
