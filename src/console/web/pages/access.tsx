import { Choice } from "../parts/choice.tsx";
import { Page } from "../parts/page.tsx";
import { NotPermitted } from "../parts/permitted.tsx";
import { DESCRIBE_CLUSTER, lacks } from "../shell/rights.ts";
import { navigate } from "../shell/route.ts";
import { session } from "../shell/session.ts";
import { Quotas } from "./quotas.tsx";
import { Rules } from "./rules.tsx";
import { Tokens } from "./tokens.tsx";
import { Users } from "./users.tsx";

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
