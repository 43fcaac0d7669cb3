import { setFlagsFromString } from "node:v8";

setFlagsFromString("--allow-natives-syntax");
const haveSameClass = new Function("a", "b", "return %HaveSameMap(a, b)") as (a: object, b: object) => boolean;

/** Counts V8's hidden classes among objects. A class for each object makes a long loop several times slower. */
export function countHiddenClasses(objects: Iterable<object>): number {
  const kinds: object[] = [];
  for (const object of objects) if (!kinds.some((kind) => haveSameClass(kind, object))) kinds.push(object);
  return kinds.length;
}
