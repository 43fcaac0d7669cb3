/** Returns the map without the key, or undefined if it is empty then. An empty map takes about 200 bytes. */
export function without<Key, Value>(map: Map<Key, Value> | undefined, key: Key): Map<Key, Value> | undefined {
  map?.delete(key);
  return map?.size === 0 ? undefined : map;
}
