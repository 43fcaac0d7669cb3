/** Its multiples divide the range from 0 to 1 more evenly than those of any other number. */
const GOLDEN_FRACTION = (Math.sqrt(5) - 1) / 2;

/** Returns a fraction from 0 to below 1. Those of neighbouring whole numbers are far apart. */
export const spread = (number: number): number => (number * GOLDEN_FRACTION) % 1;
