/**
 * Generates the events of a web shop. They compress like real ones: names of fields repeat, some values are common, and
 * ids are random.
 */

/** The size that has room for the first field and the last one. */
export const JSON_BYTES_MIN = 40;
const FIRST_MS = Date.UTC(2025, 0, 1);
const TYPES = ["cart.updated", "order.created", "order.paid", "order.shipped", "order.returned"];
const CITIES = [
  "Berlin",
  "London",
  "Paris",
  "Madrid",
  "Warsaw",
  "Lisbon",
  "Oslo",
  "Vienna",
  "Dublin",
  "Prague",
  "Milan",
  "Ghent",
];
const NAMES = [
  "anna",
  "ben",
  "carla",
  "david",
  "elif",
  "farid",
  "greta",
  "hugo",
  "ines",
  "jonas",
  "kim",
  "lena",
  "marek",
  "nora",
  "omar",
  "paula",
];
const WORDS =
  "black white large small cotton steel wooden wireless kitchen garden travel lamp shirt cable bottle chair bag charger towel gift".split(
    " ",
  );

type Below = (bound: number) => number;

/**
 * Returns a source of whole numbers that is the same in every run: a linear congruential generator (Numerical Recipes).
 */
export function seededNumbers(): Below {
  let state = 1;
  return (bound) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}

/**
 * Returns a function that creates the next event, with exactly the given size of at least `JSON_BYTES_MIN`. Every run
 * has the same events.
 */
export function jsonEvents(): (bytes: number) => string {
  const below = seededNumbers();
  const skewed: Below = (bound) => below(1 + below(bound));
  const pick = (words: readonly string[]) => words[skewed(words.length)];
  const hex = (): string => (0x1_0000 + below(0x1_0000)).toString(16).slice(1);
  let atMs = FIRST_MS;
  const fields = Object.entries({
    id: () => `${hex()}${hex()}-${hex()}-${hex()}-${hex()}-${hex()}${hex()}${hex()}`,
    time: () => new Date(atMs).toISOString(),
    total: () => skewed(50_000) / 100,
    customer: () => ({
      id: skewed(1e6),
      email: `${pick(NAMES)}.${pick(NAMES)}${below(100)}@example.com`,
      isMember: below(4) === 0,
    }),
    address: () => ({ city: pick(CITIES), postcode: String(10_000 + below(90_000)) }),
  });
  const item = () => ({
    sku: `SKU-${skewed(20_000)}`,
    title: `${pick(WORDS)} ${pick(WORDS)}`,
    quantity: 1 + skewed(4),
    price: (99 + 100 * skewed(200)) / 100,
  });
  return (bytes) => {
    atMs += below(20);
    let text = `{"type":"${pick(TYPES)}"`;
    const add = (more: string): boolean => {
      const fits = text.length + more.length + '],"note":""}'.length <= bytes;
      if (fits) text += more;
      return fits;
    };
    for (const [name, create] of fields) add(`,"${name}":${JSON.stringify(create())}`);
    if (add(`,"items":[${JSON.stringify(item())}`)) {
      while (add(`,${JSON.stringify(item())}`));
      text += "]";
    }
    text += ',"note":"';
    while (text.length < bytes) text += `${pick(WORDS)} `;
    return `${text.slice(0, bytes - 2)}"}`;
  };
}
