import type { BalanceAdmin } from "../balance-info.js";
import type { ControllerOptions } from "./controller.js";
import type { MetadataLeader } from "./metadata-leader.js";

export const balanceAdmin = (
  leader: MetadataLeader,
  { machine }: Pick<ControllerOptions, "machine">,
): BalanceAdmin => ({
  balanceNotes: () => machine.state.sections.balance,
  changeBalanceNotes: (change) => leader.propose({ kind: "change-balance-notes", ...change }),
});
