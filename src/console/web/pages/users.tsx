import { accessLimits } from "../../../base/limits.ts";
import type { ListedUser } from "../../api/messages.ts";
import { plural } from "../model/format.ts";
import { DURATION, problemOf } from "../model/quantities.ts";
import { change } from "../parts/change.ts";
import { ActionRow, confirmChange } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { Field, useForm } from "../parts/field.tsx";
import { NeedsHttps } from "../parts/needs-https.tsx";
import { PagedTable, WHOLE_LIST } from "../parts/paged-table.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { rowActions } from "../parts/row-actions.tsx";
import type { Column } from "../parts/table.tsx";
import { Text } from "../parts/text.tsx";
import { withQuery } from "../shell/requests.ts";
import { ALTER_CLUSTER, mayChange, mayChangeLogin, offersChanges } from "../shell/rights.ts";
import { session } from "../shell/session.ts";

const COLUMNS: readonly Column<ListedUser>[] = [
  { title: "User", cell: ({ name }) => <Text>{name}</Text> },
  { title: "Roles", cell: ({ roles }) => <Text>{roles.join(", ") || "none"}</Text> },
  { title: "Password", cell: ({ hasPassword }) => (hasPassword ? "set" : "none") },
  {
    title: "Tokens",
    cell: ({ name, tokens }) =>
      tokens === 0 ? "none" : <a href={withQuery("/access/tokens", { contains: name })}>{plural(tokens, "token")}</a>,
  },
];

const actions = (reload: () => void) =>
  rowActions<ListedUser>(
    ({ name }) => name,
    (user) => ({
      "Change roles": mayChange(ALTER_CLUSTER) && (() => openDialog(<ChangeRoles user={user} onChange={reload} />)),
      "Change password":
        mayChangeLogin(user.name, ["password"]) && (() => openDialog(<ChangePassword user={user} onChange={reload} />)),
      Delete: mayChange(ALTER_CLUSTER) && (() => deleteUser(user, reload)),
    }),
  );

export const Users = () => (
  <PagedTable
    {...WHOLE_LIST}
    path="/users"
    thing="user"
    searched="name or roles"
    columns={COLUMNS}
    keyOf={({ name }) => name}
    actions={offersChanges() ? actions : undefined}
    tools={(reload) => (
      <ActionButton needs={ALTER_CLUSTER} onClick={() => openDialog(<CreateUser onChange={reload} />)}>
        Create a user
      </ActionButton>
    )}
    empty={
      <p class="empty">No users to show. Users of an OpenID Connect provider are not stored, and need only rules.</p>
    }
  />
);

interface UserChange {
  readonly user: ListedUser;
  readonly onChange: () => void;
}

const ROLES_NOTE = "Separated by commas. The rules of a role apply to all of its users.";
const rolesOf = (text: string): string[] => text.match(/[^\s,]+/g) ?? [];

const OwnUser = ({ name }: { readonly name: string }) =>
  name === session.value?.user ? (
    <p class="note warning">You are logged in as this user, so the change can end your session or your rights.</p>
  ) : null;

/** Returns the fields for a new password. `password` is undefined while they differ. */
function useNewPassword() {
  const [{ password, repeated }, bind] = useForm(() => ({ password: "", repeated: "" }));
  const fields = session.value?.needsHttps ? (
    <NeedsHttps />
  ) : (
    <>
      <Field
        label="New password"
        isSecret
        note={`At least ${accessLimits.passwordLengthMin} characters`}
        {...bind("password")}
      />
      <Field
        label="Repeat the password"
        isSecret
        problem={repeated === "" || repeated === password ? undefined : "The passwords differ."}
        {...bind("repeated")}
      />
    </>
  );
  return { fields, password: password === repeated ? password : undefined };
}

function CreateUser({ onChange }: Pick<UserChange, "onChange">) {
  const [{ name, roles }, bind] = useForm(() => ({ name: "", roles: "" }));
  const { fields, password } = useNewPassword();
  const body = { name, roles: rolesOf(roles), password: password || undefined };
  return (
    <Dialog title="Create a user">
      <Field label="Name" note="Capitals matter. No * or %." {...bind("name")} />
      <Field label="Roles" note={ROLES_NOTE} {...bind("roles")} />
      {fields}
      <p>A user without a password logs in with a token or a certificate.</p>
      <ActionRow
        action="Create the user"
        isReady={name !== "" && password !== undefined}
        run={change("/users", body, `The user ${name} was created`, onChange)}
      />
    </Dialog>
  );
}

function ChangeRoles({ user: { name, roles: present }, onChange }: UserChange) {
  const [{ roles }, bind] = useForm(() => ({ roles: present.join(", ") }));
  return (
    <Dialog title={`Change the roles of ${name}`}>
      <Field label="Roles" note={ROLES_NOTE} {...bind("roles")} />
      <OwnUser name={name} />
      <ActionRow
        action="Change the roles"
        run={change("/users/update", { name, roles: rolesOf(roles) }, `The roles of ${name} were changed`, onChange)}
      />
    </Dialog>
  );
}

function ChangePassword({ user: { name, hasPassword }, onChange }: UserChange) {
  const [{ kind, keep }, bind] = useForm(() => ({ kind: "set", keep: "" }));
  const { fields, password } = useNewPassword();
  const isSet = kind === "set";
  const problem = problemOf(DURATION, keep);
  const body = isSet ? { name, password, keepOldPasswordMs: DURATION.parse(keep) } : { name, password: null };
  return (
    <Dialog title={`Change the password of ${name}`}>
      {hasPassword && (
        <Field
          label="Change"
          options={{ set: "replace the password", remove: "remove the password" }}
          {...bind("kind")}
        />
      )}
      {isSet && fields}
      {isSet && hasPassword && (
        <Field
          label="Keep the old one valid for"
          placeholder="0 s"
          note="Such as 1 h"
          problem={problem}
          {...bind("keep")}
        />
      )}
      {hasPassword && <p>Clients that use the old password lose their access when it ends.</p>}
      <OwnUser name={name} />
      <ActionRow
        action={isSet ? "Set the password" : "Remove the password"}
        isDangerous={hasPassword}
        isReady={!isSet || (Boolean(password) && problem === undefined)}
        run={change("/users/update", body, `The password of ${name} was ${isSet ? "set" : "removed"}`, onChange)}
      />
    </Dialog>
  );
}

const deleteUser = ({ name, tokens }: ListedUser, onChange: () => void): void =>
  confirmChange({
    title: `Delete the user ${name}?`,
    children: (
      <>
        <p>
          The user is deleted with its rules, its quotas and <strong>{plural(tokens, "token")}</strong>. Its clients
          lose their access. This cannot be undone.
        </p>
        <OwnUser name={name} />
      </>
    ),
    action: "Delete the user",
    isDangerous: true,
    run: change("/users/delete", { name }, `The user ${name} was deleted`, onChange),
  });
