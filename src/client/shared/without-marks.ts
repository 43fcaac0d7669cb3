/** Removes the properties that the protobuf decoder adds for `optional` fields. @internal */
export const withoutMarks = <Message extends object>(message: Message): Message =>
  Object.fromEntries(Object.entries(message).filter(([name]) => !name.startsWith("_"))) as Message;
