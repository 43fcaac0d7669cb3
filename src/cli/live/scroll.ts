export interface Rows {
  /** The number of rows that the screen shows. */
  readonly visible: number;
  readonly total: number;
}

/** Returns the first row to show after a key was pressed. Undefined if the key does not scroll. */
export function scroll(key: string, first: number, { visible, total }: Rows): number | undefined {
  const steps: Readonly<Record<string, number>> = {
    up: -1,
    down: 1,
    pageup: -visible,
    pagedown: visible,
    home: -first,
    end: total,
  };
  const step = steps[key];
  return step === undefined ? undefined : Math.max(0, Math.min(first + step, total - visible));
}
