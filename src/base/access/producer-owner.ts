/**
 * The owner of a producer id is part of the id: the upper bits are a hash of its name, and the lower 31 bits are a
 * serial number. Every broker can therefore check a batch without a table of owners, also before the first write of a
 * producer. Secret ids would not help, because readers see them in batches.
 *
 * Two owners have the same hash with a probability of 1 in 430,000, and can then use each other's ids. Ids below 2^46
 * have no owner. They belong to named producers and to callers without a login, or are from an earlier release.
 */
import { murmur2 } from "../algorithms/murmur2.ts";

/**
 * The serial numbers repeat after this many ids. An id repeats only if the same owner gets the same number, and
 * `ProducerIdRate` keeps that far apart.
 */
export const SERIAL_NUMBERS = 2 ** 31;
const MARK_MIN = 2 ** 15;
/** Clients parse ids of at most 15 digits. */
const MARKS = Math.floor(10 ** 15 / SERIAL_NUMBERS) - MARK_MIN;

const markOf = (owner: string): number => MARK_MIN + ((murmur2(Buffer.from(owner)) >>> 0) % MARKS);

/** Returns the id with which `owner` uses a reserved number. */
export const ownedId = (reserved: number, owner: string | undefined): number =>
  owner === undefined ? reserved : markOf(owner) * SERIAL_NUMBERS + (reserved % SERIAL_NUMBERS);

export const hasOwner = (producerId: number): boolean => producerId >= MARK_MIN * SERIAL_NUMBERS;

/**
 * The ids of idempotency keys lie above all others. They are hashes, so they need more room than serial numbers, and
 * leave less for the mark. Like the ids of other owners, only administrators may write with them.
 */
export const KEY_NUMBERS = 2 ** 43;
const KEY_IDS_FROM = 2 ** 50;
const KEY_MARKS = (2 ** 53 - KEY_IDS_FROM) / KEY_NUMBERS;

export const isKeyId = (producerId: number): boolean => producerId >= KEY_IDS_FROM;

export const idOfKey = (number: number, owner = ""): number =>
  KEY_IDS_FROM + (markOf(owner) % KEY_MARKS) * KEY_NUMBERS + number;

/**
 * Returns a number that is the same for all ids of one owner, and for all ids without an owner. The idempotency keys of
 * a user have a mark of their own, so they displace none of that user's few producers.
 */
export function ownerMarkOf(producerId: number): number {
  if (isKeyId(producerId)) return -Math.floor(producerId / KEY_NUMBERS);
  return hasOwner(producerId) ? Math.floor(producerId / SERIAL_NUMBERS) : 0;
}

/** Returns the number that the cluster had reserved for an id, as far as the id shows it. */
export function reservedNumberOf(producerId: number): number {
  if (isKeyId(producerId)) return 0;
  return hasOwner(producerId) ? producerId % SERIAL_NUMBERS : producerId;
}

export const hasOtherOwner = (producerId: number, owner: string): boolean =>
  hasOwner(producerId) && ownerMarkOf(producerId) !== markOf(owner);

/**
 * The owner of the brokers' own producers. No user can have this name, and therefore none can write with their ids or
 * end their transactions.
 */
export const BROKER_OWNER = ":broker";

/**
 * The owner of the producers with which brokers write the plain records of their clients. No user can have this name
 * either.
 */
export const WRITER_OWNER = ":writer";
const WRITER_MARK = markOf(WRITER_OWNER);

export const isWriterId = (producerId: number): boolean => ownerMarkOf(producerId) === WRITER_MARK;

/**
 * Returns the owner of a Kafka producer's ids. It is not a user, because every user with the permission may take over a
 * transactional id. No user has such a name.
 */
export const transactionalOwner = (transactionalId: string): string => `:transactional ${transactionalId}`;

/**
 * Whether a user may add a name to a table that all users share. Beyond its limit, the table has as much room again for
 * users with less than a tenth of the limit. One user can therefore use the whole limit, and cannot lock out the
 * others.
 */
export const hasReserve = ({
  size,
  owned,
  limit,
}: {
  readonly size: number;
  readonly owned: number;
  readonly limit: number;
}): boolean => size < 2 * limit && owned < limit / 10;
