import { QuireError } from "../../base/errors.ts";

/**
 * Checks that a broker claims only a node id for which its certificate is valid.
 *
 * @param certified the node ids of the certificate of the connection. Empty without TLS; `tls.mode` decides whether
 *   such a connection is accepted
 * @throws QuireError CLUSTER_MISMATCH
 */
export function checkClaim({
  claimed,
  certified,
}: {
  readonly claimed: number;
  readonly certified: readonly number[];
}): void {
  const [own] = certified;
  if (own === undefined || certified.includes(claimed)) return;
  throw new QuireError(
    "CLUSTER_MISMATCH",
    `the sender claims to be broker ${claimed}, but its certificate is that of broker ${own}`,
    {
      details: { theirs: claimed, expected: own },
    },
  );
}
