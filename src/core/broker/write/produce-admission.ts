import { isLarge } from "../../../base/topics/size-limits.ts";

/** The memory for batches of one class of size. `DataPlane` describes the members. */
export interface ProduceAdmission {
  readonly inflightBytes: number;
  readonly inflightBytesMax: number;
  onDrain(run: () => void): () => void;
}

/** Returns the memory for which a batch of this size must wait, or undefined if the batch is admitted now. */
export function fullAdmissionFor(
  dataPlane: ProduceAdmission & { readonly largeAdmission: ProduceAdmission },
  bytes: number,
): ProduceAdmission | undefined {
  const admission = isLarge(bytes) ? dataPlane.largeAdmission : dataPlane;
  return admission.inflightBytes >= admission.inflightBytesMax ? admission : undefined;
}
