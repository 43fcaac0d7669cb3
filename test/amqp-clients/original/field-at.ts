/** Returns a field of JSON whose form is unknown. */
export const fieldAt = (json: unknown, ...path: readonly string[]): unknown =>
  path.reduce((value, key) => Reflect.get(Object(value), key), json);
