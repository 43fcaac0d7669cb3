import { QuireError } from "../../base/errors.js";
import { certifies } from "../../wire/tls/certificate-names.js";

/**
 * Checks that a broker speaks for itself, or for a further broker of its machine.
 *
 * @param certified the node id in the certificate of the connection. Undefined without TLS; `tls.mode` decides whether
 *   such a connection is accepted
 * @throws QuireError CLUSTER_MISMATCH
 */
export function checkClaim({
  claimed,
  certified,
}: {
  readonly claimed: number;
  readonly certified: number | undefined;
}): void {
  if (certified === undefined || certifies({ certified, claimed })) return;
  throw new QuireError(
    "CLUSTER_MISMATCH",
    `the sender claims to be broker ${claimed}, but its certificate is that of broker ${certified}`,
    {
      details: { theirs: claimed, expected: certified },
    },
  );
}
