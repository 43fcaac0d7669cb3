/**
 * The id of a lease consists of the term of the leader that has granted it, and a number that this leader counts up.
 */
export const LEASES_PER_TERM = 2 ** 24;

export const leaseId = (term: number, count: number): number => term * LEASES_PER_TERM + (count % LEASES_PER_TERM);

export const termOfLease = (id: number): number => Math.floor(id / LEASES_PER_TERM);
