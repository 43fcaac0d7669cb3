/** Chooses the value that a client prefers by an `Accept` or `Accept-Encoding` header. */

interface Choice {
  readonly name: string;
  /** From 0 (refused) to 1. */
  readonly weight: number;
}

/**
 * Returns the item of `offers` with the highest weight, and the first one among equals. Returns undefined if the header
 * accepts none of them. Parameters other than `q` are ignored.
 */
export function preferred<const T extends string>(header: string | undefined, offers: readonly T[]): T | undefined {
  const choices = (header ?? "").split(",").map(parse);
  let best: { readonly offer: T; readonly weight: number } | undefined;
  for (const offer of offers) {
    const weight = weightOf(offer, choices);
    if (weight > (best?.weight ?? 0)) best = { offer, weight };
  }
  return best?.offer;
}

/**
 * The most specific choice counts: `text/plain` before `text/*` before `*`. If a type is listed several times, its
 * highest weight counts.
 */
function weightOf(offer: string, choices: readonly Choice[]): number {
  const group = `${offer.split("/")[0]}/*`;
  for (const name of [offer, group, "*/*", "*"]) {
    const weights = choices.filter((choice) => choice.name === name).map((choice) => choice.weight);
    if (weights.length > 0) return Math.max(...weights);
  }
  return 0;
}

function parse(item: string): Choice {
  const [name = "", ...parameters] = item.split(";").map((part) => part.trim().toLowerCase());
  const quality = parameters.find((parameter) => parameter.startsWith("q="));
  const weight = quality === undefined ? 1 : Number(quality.slice(2));
  return { name, weight: weight >= 0 && weight <= 1 ? weight : 0 };
}
