// Uses each library like an application. There are no casts, so the compiler checks which of their objects count as a `SqlTransaction`.
import { PrismaPg } from "@prisma/adapter-pg";
import { type Prisma, PrismaClient } from "@prisma/client";
import { defineContract, postgres15, postgresDriver } from "@prisma/orm-postgres/contract-builder";
import prisma8 from "@prisma/orm-postgres/runtime";
import { drizzle } from "drizzle-orm/node-postgres";
import { pgTable, text } from "drizzle-orm/pg-core";
import { drizzle as drizzleOverPostgresJs } from "drizzle-orm/postgres-js";
import knex from "knex";
import { CamelCasePlugin, Kysely, PostgresDialect, sql } from "kysely";
import pg from "pg";
import postgres from "postgres";
import type { SqlTransaction } from "quiremq/outbox";
import { DataSource, EntitySchema } from "typeorm";

export type Address = Record<"host" | "user" | "database", string> & { port: number; ssl: false };
type Body = (tx: SqlTransaction) => Promise<unknown>;

interface Scope {
  readonly tx: SqlTransaction;
  /** Inserts a row into the application's table `orders`. */
  insert(name: string): PromiseLike<unknown>;
  savepoint(body: Body): Promise<unknown>;
}

export interface Library {
  /** The object that is easily passed in place of a transaction. */
  readonly outside: SqlTransaction;
  transaction(body: (scope: Scope) => Promise<unknown>): Promise<unknown>;
  close(): Promise<unknown>;
}

/** For a library whose transactions do not nest. */
async function savepointInSql(tx: SqlTransaction, body: Body, run: (text: string) => Promise<unknown>): Promise<void> {
  await run("SAVEPOINT step");
  await body(tx).catch(async (error) => {
    await run("ROLLBACK TO step");
    throw error;
  });
}

/** Prisma's default of five seconds would end a transaction on a busy machine. */
const PATIENCE = { maxWait: 300_000, timeout: 300_000 };
const openPrisma = (address: Address) =>
  new PrismaClient({ adapter: new PrismaPg(address), transactionOptions: PATIENCE });
const orders = pgTable("orders", { name: text("name") });
const Order = new EntitySchema<{ name: string }>({
  name: "orders",
  columns: { name: { type: "text", primary: true } },
});
const openTypeOrm = ({ user, ...address }: Address) =>
  new DataSource({ type: "postgres", ...address, username: user, entities: [Order] }).initialize();

export const LIBRARIES: Record<string, (address: Address) => Promise<Library>> = {
  async Prisma(address): Promise<Library> {
    const db = openPrisma(address);
    // The transactions of Prisma 6 do not nest.
    const nests = (tx: Prisma.TransactionClient): tx is typeof db => "$transaction" in tx;
    const savepoint = (tx: Prisma.TransactionClient, body: Body) =>
      nests(tx)
        ? tx.$transaction((inner) => body(inner))
        : savepointInSql(tx, body, (text) => tx.$executeRawUnsafe(text));
    return {
      // @ts-expect-error
      outside: db,
      transaction: (body) =>
        db.$transaction((tx) =>
          body({
            tx,
            insert: (name) => tx.order.create({ data: { name } }),
            savepoint: (inner) => savepoint(tx, inner),
          }),
        ),
      close: () => db.$disconnect(),
    };
  },

  async "Prisma with an extension"(address): Promise<Library> {
    const db = openPrisma(address).$extends({ query: { $allOperations: ({ args, query }) => query(args) } });
    return {
      // @ts-expect-error
      outside: db,
      transaction: (body) =>
        db.$transaction((tx) =>
          body({
            tx,
            insert: (name) => tx.order.create({ data: { name } }),
            savepoint: (inner) => savepointInSql(tx, inner, (text) => tx.$executeRawUnsafe(text)),
          }),
        ),
      close: () => db.$disconnect(),
    };
  },

  async "Prisma 8"(address): Promise<Library> {
    const pool = new pg.Pool(address);
    const db = prisma8({
      contract: defineContract({ requiredCapabilities: [...postgres15, ...postgresDriver] }),
      pg: pool,
      verifyContractSignature: false,
    });
    const insertion = (name: string) => db.raw.sql`INSERT INTO orders VALUES (${name})`.affectedCount().build();
    return {
      // @ts-expect-error
      outside: db,
      transaction: (body) =>
        db.transaction((tx) =>
          body({ tx, insert: (name) => tx.execute(insertion(name)), savepoint: (inner) => tx.transaction(inner) }),
        ),
      close: () => db.close().then(() => pool.end()),
    };
  },

  async "Drizzle over pg"(address): Promise<Library> {
    const db = drizzle({ client: new pg.Pool(address) });
    return {
      // @ts-expect-error
      outside: db,
      transaction: (body) =>
        db.transaction((tx) =>
          body({
            tx,
            insert: (name) => tx.insert(orders).values({ name }),
            savepoint: (inner) => tx.transaction(inner),
          }),
        ),
      close: () => db.$client.end(),
    };
  },

  async "Drizzle over Postgres.js"(address): Promise<Library> {
    const db = drizzleOverPostgresJs({ client: postgres(address) });
    return {
      // @ts-expect-error
      outside: db,
      transaction: (body) =>
        db.transaction((tx) =>
          body({
            tx,
            insert: (name) => tx.insert(orders).values({ name }),
            savepoint: (inner) => tx.transaction(inner),
          }),
        ),
      close: () => db.$client.end(),
    };
  },

  async Kysely(address): Promise<Library> {
    const db = new Kysely<{ orders: { name: string } }>({
      dialect: new PostgresDialect({ pool: new pg.Pool(address) }),
      plugins: [new CamelCasePlugin()],
    });
    return {
      // @ts-expect-error
      outside: db,
      transaction: (body) =>
        db.transaction().execute((tx) =>
          body({
            tx,
            insert: (name) => tx.insertInto("orders").values({ name }).execute(),
            savepoint: (inner) => savepointInSql(tx, inner, (text) => sql.raw(text).execute(tx)),
          }),
        ),
      close: () => db.destroy(),
    };
  },

  async Knex(address): Promise<Library> {
    const db = knex.knex({ client: "pg", connection: address });
    return {
      // @ts-expect-error
      outside: db,
      transaction: (body) =>
        db.transaction((tx) =>
          body({ tx, insert: (name) => tx("orders").insert({ name }), savepoint: (inner) => tx.transaction(inner) }),
        ),
      close: () => db.destroy(),
    };
  },

  async TypeORM(address): Promise<Library> {
    const db = await openTypeOrm(address);
    return {
      outside: db.manager,
      transaction: (body) =>
        db.transaction((tx) =>
          body({ tx, insert: (name) => tx.insert(Order, { name }), savepoint: (inner) => tx.transaction(inner) }),
        ),
      close: () => db.destroy(),
    };
  },

  async "TypeORM with a QueryRunner"(address): Promise<Library> {
    const db = await openTypeOrm(address);
    const tx = db.createQueryRunner();
    const within = async (body: Body): Promise<void> => {
      await tx.startTransaction();
      await body(tx).catch(async (error) => {
        await tx.rollbackTransaction();
        throw error;
      });
      await tx.commitTransaction();
    };
    return {
      // @ts-expect-error
      outside: db,
      transaction: (body) =>
        within(() => body({ tx, insert: (name) => tx.manager.insert(Order, { name }), savepoint: within })),
      close: () => db.destroy(),
    };
  },
};
