/**
 * Returns an object with the field `name`, or an empty object if there is no value. A missing setting gets the broker's
 * default in a new topic, and stays unchanged in an update.
 */
export function ifGiven<K extends string, V>(name: K, value: V | undefined): { [P in K]?: V } {
  return value === undefined ? {} : ({ [name]: value } as { [P in K]: V });
}
