/**
 * The error of a handler that fails on purpose. A worker sends the stack trace to its broker, so a real one would make
 * a run depend on the folder of the build and on `Error.stackTraceLimit`.
 */
export const injectedError = (): Error =>
  Object.assign(new Error("injected by the plan"), { stack: "Error: injected" });
