/** Values that overflow the stack of a recursive function, or flood an error message. */

export const HUGE_TEXT = "x".repeat(200_000);

export const DEEP_JSON = "[".repeat(50_000) + "]".repeat(50_000);

export const deepList = (): unknown => JSON.parse(DEEP_JSON);

export function circular(): object {
  const value = { inner: {} };
  value.inner = value;
  return value;
}
