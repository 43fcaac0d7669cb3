/** Jobs of ancestors are stored as one list, with a partition and an offset for each. */
export type Places = readonly number[];

export const offsetsIn = (places: Places, partition: number): number[] =>
  places.filter((_, at) => at % 2 === 1 && places[at - 1] === partition);
