import { Choice } from "../parts/choice.js";
import { Page } from "../parts/page.js";
import { NotPermitted } from "../parts/permitted.js";
import { DESCRIBE_CLUSTER, lacks } from "../shell/rights.js";
import { navigate } from "../shell/route.js";
import { session } from "../shell/session.js";
import { Quotas } from "./quotas.js";
import { Rules } from "./rules.js";
import { Tokens } from "./tokens.js";
import { Users } from "./users.js";

/** In a personal list, the brokers show every user its own rows. */
const TABS = [
  { value: "users", text: "Users", List: Users, isPersonal: true },
  { value: "tokens", text: "Tokens", List: Tokens, isPersonal: true },
  { value: "rules", text: "Rules", List: Rules, isPersonal: false },
  { value: "quotas", text: "Quotas", List: Quotas, isPersonal: false },
] as const;

export function Access({ tab }: { readonly tab: string | undefined }) {
  const { value, text, List, isPersonal } = TABS.find((each) => each.value === tab) ?? TABS[0];
  const authMode = session.value?.authMode ?? "required";
  return (
    <Page
      title={text}
      actions={
        <Choice label="Access" options={TABS} value={value} onChange={(other) => navigate(`/access/${other}`)} />
      }
    >
      {authMode !== "required" && (
        <p class="note warning">
          <span>
            Clients without a login may do everything, because <code>auth.mode</code> is {authMode}.
          </span>
        </p>
      )}
      <div class="admin-list">
        {isPersonal || !lacks(DESCRIBE_CLUSTER) ? <List /> : <NotPermitted permission={DESCRIBE_CLUSTER} />}
      </div>
    </Page>
  );
}
