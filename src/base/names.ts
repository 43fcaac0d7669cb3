import { QuireError } from "./errors.ts";
import { limits } from "./limits.ts";

const SMALL_LETTERS = { pattern: /^[a-z0-9._-]+$/, text: "a-z 0-9 . _ -" };
const BOTH_CASES = { pattern: /^[A-Za-z0-9._-]+$/, text: "A-Z a-z 0-9 . _ -" };

/**
 * Checks the name of a topic: 1 to 249 characters of `A-Z a-z 0-9 . _ -`, except `.` and `..`. Names that differ only
 * in case are different topics, so a name must not become a file name: use the topic's id.
 *
 * @throws QuireError INVALID_NAME
 */
export const checkTopicName = (name: string): void => checkName("topic", name, BOTH_CASES);

/** Like `checkTopicName`, without the cost of an error, for a request that may have very many names. */
export const isTopicName = (name: string): boolean =>
  name.length <= limits.topicNameLength && BOTH_CASES.pattern.test(name) && name !== "." && name !== "..";

/** Checks the name of a queue group like a topic name. @throws QuireError INVALID_NAME */
export const checkQueueGroupName = (name: string): void => checkName("group", name, BOTH_CASES);

/** Checks the name of a producer like a topic name without capitals. @throws QuireError INVALID_NAME */
export const checkProducerName = (name: string): void => checkName("producer", name);

/** Checks the name of a consumer group like a topic name. @throws QuireError INVALID_NAME */
export const checkGroupName = (name: string): void => checkName("group", name, BOTH_CASES);

/** Checks the name of a schedule like a topic name without capitals. @throws QuireError INVALID_NAME */
export const checkScheduleName = (name: string): void => checkName("schedule", name);

/** Checks the name of a subject of schemas like a topic name without capitals. @throws QuireError INVALID_NAME */
export const checkSubjectName = (name: string): void => checkName("subject", name);

function checkName(what: string, name: string, characters = SMALL_LETTERS): void {
  const refuse = (why: string): never => {
    throw new QuireError(
      "INVALID_NAME",
      `${what} name ${JSON.stringify(name.slice(0, 300))} ${why}; ` +
        `use 1 to ${limits.topicNameLength} characters from ${characters.text}`,
      {
        details: { name: name.slice(0, 300) },
        fields: [{ field: "name", description: why }],
      },
    );
  };
  if (name.length === 0) refuse("is empty");
  if (name.length > limits.topicNameLength) refuse(`is ${name.length} characters long`);
  if (!characters.pattern.test(name)) refuse("has characters that are not allowed");
  if (name === "." || name === "..") refuse("is reserved by file systems");
}
