import { firstPosition } from "../../formats/first-position.ts";

/** A range of offsets whose needed records are in one entry of kind `carriedRecords`. */
export interface CarriedPiece {
  readonly from: number;
  readonly to: number;
  readonly index: number;
  /** The average size of the records in the entry. */
  readonly recordBytes: number;
}

/** The pieces must be sorted. */
export function pieceAt(pieces: readonly CarriedPiece[], offset: number): CarriedPiece | undefined {
  const piece = pieces[firstPosition(pieces.length, (at) => (pieces[at] as CarriedPiece).to > offset)];
  return piece !== undefined && piece.from <= offset ? piece : undefined;
}

export const withoutRange = (pieces: readonly CarriedPiece[], from: number, to: number): CarriedPiece[] =>
  pieces.flatMap((piece) => [
    ...(piece.from < from ? [{ ...piece, to: Math.min(piece.to, from) }] : []),
    ...(piece.to > to ? [{ ...piece, from: Math.max(piece.from, to) }] : []),
  ]);
