/**
 * A rule names an exchange or a queue as `VHOST:NAME`, such as `/:orders` or `shop:*`. General calls on the topic or
 * group of a queue obey these rules too.
 */
import type { ScopedName } from "../queues/served-queue.ts";
import type { Operation, Permission } from "./access.ts";

/**
 * A `*` would make a name a prefix, and rules cannot contain control characters or lone surrogates, which stand for
 * bytes that are not UTF-8.
 */
const ESCAPED_IN_NAMES = /[%*\p{Cc}\p{Cs}]/gu;
/** Without a colon in the virtual host, the first colon always ends it. */
const ESCAPED_IN_VHOSTS = /[%*:\p{Cc}\p{Cs}]/gu;

const percent = (character: string): string => {
  const code = character.charCodeAt(0);
  return code < 0x100
    ? encodeURIComponent(character).replace("*", "%2A")
    : `%${(code & 0xff).toString(16).toUpperCase()}`;
};

export const ruleNameOfVhost = (vhost: string): string => vhost.replace(ESCAPED_IN_VHOSTS, percent);

/** The result for a prefix of a name is a prefix of the result for the name. */
export const ruleNameOf = ({ vhost, name }: ScopedName): string =>
  `${ruleNameOfVhost(vhost)}:${name.replace(ESCAPED_IN_NAMES, percent)}`;

/** `write` binds the queue. `read` consumes, gets and purges. */
export const onQueue = (operation: Operation, at: ScopedName): Permission => ({
  operation,
  resource: "queue",
  name: ruleNameOf(at),
});
