import { QuireError } from "./errors.js";
import { limits } from "./limits.js";

const NAME = /^[a-z0-9._-]+$/;

/**
 * Checks the name of a topic: 1 to 249 characters of `a-z 0-9 . _ -`, except `.` and `..`. Such a name is also a valid file name.
 *
 * @throws QuireError INVALID_NAME
 */
export const checkTopicName = (name: string): void => checkName("topic", name);

/** Checks the name of a producer by the rules for topic names. @throws QuireError INVALID_NAME */
export const checkProducerName = (name: string): void => checkName("producer", name);

/** Checks the name of a consumer group by the rules for topic names. @throws QuireError INVALID_NAME */
export const checkGroupName = (name: string): void => checkName("group", name);

/** Checks the name of a schedule by the rules for topic names. @throws QuireError INVALID_NAME */
export const checkScheduleName = (name: string): void => checkName("schedule", name);

/** Checks the name of a subject of schemas by the rules for topic names. @throws QuireError INVALID_NAME */
export const checkSubjectName = (name: string): void => checkName("subject", name);

function checkName(what: string, name: string): void {
  const refuse = (why: string): never => {
    throw new QuireError(
      "INVALID_NAME",
      `${what} name ${JSON.stringify(name.slice(0, 300))} ${why}; use 1 to ${limits.topicNameLength} characters from a-z 0-9 . _ -`,
      {
        details: { name: name.slice(0, 300) },
        fields: [{ field: "name", description: why }],
      },
    );
  };
  if (name.length === 0) refuse("is empty");
  if (name.length > limits.topicNameLength) refuse(`is ${name.length} characters long`);
  if (!NAME.test(name)) refuse("has characters that are not allowed");
  if (name === "." || name === "..") refuse("is reserved by file systems");
}
