import { useSignal } from "@preact/signals";
import type { CreatedToken } from "../../../client/index.ts";
import type { ListedToken } from "../../api/messages.ts";
import { DURATION, problemOf } from "../model/quantities.ts";
import { change } from "../parts/change.ts";
import { ActionRow, confirmChange } from "../parts/confirm.tsx";
import { CloseRow, Dialog, openDialog } from "../parts/dialog.tsx";
import { Field, useForm } from "../parts/field.tsx";
import { FromNow } from "../parts/from-now.tsx";
import { NeedsHttps } from "../parts/needs-https.tsx";
import { PagedTable, WHOLE_LIST } from "../parts/paged-table.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { rowActions } from "../parts/row-actions.tsx";
import type { Column } from "../parts/table.tsx";
import { Text } from "../parts/text.tsx";
import { copyText } from "../shell/copy-text.ts";
import { post } from "../shell/requests.ts";
import { ALTER_CLUSTER, mayChange, mayChangeLogin, offersChanges } from "../shell/rights.ts";
import { session } from "../shell/session.ts";

const kindOf = ({ accessKey }: Pick<ListedToken, "accessKey">): string => (accessKey ? "access key" : "API token");

/** Empty unless the session has a stored user. Only those have tokens. */
const ownUser = (): string => (session.value?.rights?.credential === "jwt" ? "" : (session.value?.user ?? ""));

const COLUMNS: readonly Column<ListedToken>[] = [
  { title: "Id", cell: ({ id }) => <span class="mono">{id}</span> },
  { title: "User", main: true, cell: ({ user }) => <Text>{user}</Text> },
  { title: "Kind", cell: kindOf },
  { title: "Description", cell: ({ description }) => <Text>{description}</Text> },
  { title: "Created", numeric: true, cell: ({ createdMs }) => <FromNow timeMs={createdMs} isPast /> },
  {
    title: "Expiry",
    numeric: true,
    cell: ({ expiresMs }) => (expiresMs === undefined ? "never" : <FromNow timeMs={expiresMs} />),
  },
];

const actions = (reload: () => void) =>
  rowActions<ListedToken>(
    ({ id }) => id,
    (token) => ({ Revoke: mayChangeLogin(token.user, ["password", "token"]) && (() => revoke(token, reload)) }),
  );

function tools(reload: () => void) {
  const create = (): void => openDialog(<CreateToken onChange={reload} />);
  if (mayChangeLogin(ownUser(), ["password"]))
    return (
      <button type="button" onClick={create}>
        Create a token
      </button>
    );
  return (
    <ActionButton needs={ALTER_CLUSTER} onClick={create}>
      Create a token
    </ActionButton>
  );
}

export const Tokens = () => (
  <PagedTable
    {...WHOLE_LIST}
    path="/tokens"
    thing="token"
    searched="id, user or description"
    columns={COLUMNS}
    keyOf={({ id }) => id}
    actions={offersChanges() ? actions : undefined}
    tools={tools}
    empty={<p class="empty">No API tokens or access keys. With one, a program logs in as its user.</p>}
  />
);

function CreateToken({ onChange }: { readonly onChange: () => void }) {
  const [{ user, kind, description, lifetime }, bind] = useForm(() => ({
    user: ownUser(),
    kind: "token",
    description: "",
    lifetime: "",
  }));
  const problem = problemOf(DURATION, lifetime);
  const needsHttps = session.value?.needsHttps === true;
  const create = async (): Promise<void> => {
    const token = await post<CreatedToken>("/tokens", {
      user,
      description,
      lifetimeMs: DURATION.parse(lifetime),
      accessKey: kind === "key",
    });
    // The secret appears even if this dialog was dismissed, because it cannot be requested again.
    openDialog(<NewToken token={token} user={user} />);
    onChange();
  };
  return (
    <Dialog title="Create a token">
      {needsHttps && <NeedsHttps />}
      {mayChange(ALTER_CLUSTER) && <Field label="User" {...bind("user")} />}
      <Field label="Kind" options={{ token: "API token", key: "access key, for RocketMQ clients" }} {...bind("kind")} />
      <Field label="Description" {...bind("description")} />
      <Field label="Valid for" placeholder="no limit" note="Such as 90 d" problem={problem} {...bind("lifetime")} />
      <p>A token has all the rights of its user.</p>
      <ActionRow action="Create the token" isReady={user !== "" && problem === undefined && !needsHttps} run={create} />
    </Dialog>
  );
}

/** The only place of the page that holds the secret. */
const NewToken = ({ token, user }: { readonly token: CreatedToken; readonly user: string }) => (
  <Dialog title={`The new ${kindOf(token)} of ${user}`} wide>
    <p>
      Copy the secret now. <strong>It is shown only once.</strong>
    </p>
    {token.accessKey && <Copied label="Access key" text={token.id} />}
    <Copied label="Secret" text={token.secret} />
    <CloseRow />
  </Dialog>
);

function Copied({ label, text }: { readonly label: string; readonly text: string }) {
  const isCopied = useSignal(false);
  const copy = async (): Promise<void> => {
    await copyText(text);
    isCopied.value = true;
  };
  return (
    <fieldset class="copied">
      <legend>{label}</legend>
      <code>{text}</code>
      <button type="button" onClick={() => void copy()}>
        {isCopied.value ? "Copied" : "Copy"}
      </button>
    </fieldset>
  );
}

const revoke = ({ id, user, description, ...token }: ListedToken, onChange: () => void): void =>
  confirmChange({
    title: `Revoke the ${kindOf(token)} ${id} of ${user}?`,
    children: (
      <>
        {description !== "" && (
          <p>
            Description: <Text>{description}</Text>
          </p>
        )}
        <p>Clients that use it lose their access at once. This cannot be undone.</p>
      </>
    ),
    action: `Revoke the ${kindOf(token)}`,
    isDangerous: true,
    run: change("/tokens/delete", { user, id }, `The ${kindOf(token)} ${id} was revoked`, onChange),
  });
