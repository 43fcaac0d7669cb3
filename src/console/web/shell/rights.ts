/** What the page offers to the user. This only spares the user a refusal: the brokers decide. */
import { allows, type CredentialKind, type Operation, type Permission } from "../../../base/access/access.ts";
import { session } from "./session.ts";

export const onTopic = (operation: Operation, name: string): Permission => ({ operation, resource: "topic", name });
export const onGroup = (operation: Operation, name: string): Permission => ({ operation, resource: "group", name });
export const onCluster = (operation: Operation): Permission => ({ operation, resource: "cluster", name: "" });
export const DESCRIBE_CLUSTER = onCluster("describe");
export const ALTER_CLUSTER = onCluster("alter");
export const onSchemas = (operation: Operation): Permission => onTopic(operation, "quire.schemas");

export const isRestricted = (): boolean => session.value?.rights?.unrestricted === false;

/** Whether the user is known to lack a permission. */
export const lacks = (permission: Permission): boolean =>
  isRestricted() && !allows(session.value?.rights?.rules ?? [], permission);

/** Whether the console is not read-only. False until the server has said so. */
export const offersChanges = (): boolean => session.value?.readOnly === false;

export const mayChange = (permission: Permission): boolean => offersChanges() && !lacks(permission);

/**
 * Whether the password or the tokens of `user` may be changed. Users need no permission for their own, if they have
 * logged in with one of `credentials`.
 */
export const mayChangeLogin = (user: string, credentials: readonly CredentialKind[]): boolean =>
  mayChange(ALTER_CLUSTER) ||
  (offersChanges() &&
    user === session.value?.user &&
    credentials.some((kind) => kind === session.value?.rights?.credential));

/** Whether the user may create an object of some name. A rule's pattern stands for the names that it matches. */
export const mayCreate = (kind: Permission["resource"]): boolean =>
  offersChanges() &&
  (!isRestricted() ||
    (session.value?.rights?.rules ?? []).some(
      ({ resource, name }) => resource === kind && !lacks({ operation: "create", resource, name }),
    ));

export const mayCreateTopics = (): boolean => mayCreate("topic");

/** A sentence for a user who lacks the permission. */
export const reasonOf = ({ operation, resource, name }: Permission): string =>
  `You lack the permission “${operation}” on the ${resource}${name === "" ? "" : ` ${name}`}.`;
