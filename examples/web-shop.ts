// A web shop: an order is paid, and the customer gets a receipt at once and a request for a review later.
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { connect } from "quiremq";
import { z } from "zod";

const Order = z.object({ id: z.uuid(), customer: z.email(), item: z.string(), euros: z.number().positive() });
type Order = z.infer<typeof Order>;
type Email = { orderId: string; to: string; subject: string; isLast: boolean };

const { QUIRE_BROKERS = "localhost:9701" } = process.env;
const quire = await connect({ brokers: QUIRE_BROKERS.split(",") });
const orders = quire.topic("shop.orders", { schema: Order }); // validated when sent and when read
const emails = quire.topic<Email>("shop.emails");
await Promise.all([orders, emails].map((topic) => topic.create({ partitions: 3, ifNotExists: true })));
const finishedOrders = new EventEmitter();
const chargedOrders = new Set<string>();

// The payment service. Its e-mails are committed together with the success of the job, so a crash neither loses nor
// doubles them.
await orders.work(
  "payment",
  async (order, { tx }) => {
    const email = { orderId: order.id, to: order.customer };
    if (!(await charge(order))) return tx.send(emails, { ...email, subject: "Your card was declined", isLast: true });
    tx.send(emails, { ...email, subject: `Your receipt for the ${order.item}`, isLast: false }, { key: order.id });
    // The cluster keeps the delay, which could also be two weeks.
    tx.send(
      emails,
      { ...email, subject: `How do you like the ${order.item}?`, isLast: true },
      { key: order.id, delayMs: 1_000 },
    );
  },
  { transactional: true, concurrency: 10 },
);

// The mail service. A job that throws runs again after a growing pause. With `order: "key"`, only the e-mails of the
// same order wait for it.
await emails.work(
  "mailer",
  async (email, job) => {
    await deliver(email, job.attempt);
    if (email.isLast) finishedOrders.emit(email.orderId);
  },
  { concurrency: 10, order: "key", retries: { attempts: 5, delayMsMin: 100 } },
);

// The checkout. When `send` resolves, the order is on the disks of a quorum of brokers.
for (const order of [
  { id: randomUUID(), customer: "ada@example.com", item: "teapot", euros: 40 },
  { id: randomUUID(), customer: "bob@example.com", item: "piano", euros: 9_000 },
]) {
  console.log(`checkout: ${order.customer} orders a ${order.item}`);
  await Promise.all([once(finishedOrders, order.id), orders.send(order, { key: order.customer })]);
}
await quire.close();

/** Replaces a payment provider. A job can run twice, so `order.id` is the idempotency key of the payment. */
async function charge(order: Order): Promise<boolean> {
  const isPaid = order.euros <= 1_000;
  if (!chargedOrders.has(order.id)) console.log(`payment:  ${order.euros} euros ${isPaid ? "paid" : "declined"}`);
  chargedOrders.add(order.id);
  return isPaid;
}

/** Replaces a mail server, which refuses each receipt twice. */
async function deliver({ to, subject }: Email, attempt: number): Promise<void> {
  if (subject.includes("receipt") && attempt < 3) {
    console.log(`mailer:   attempt ${attempt} failed, the mail server is busy`);
    throw new Error("the mail server is busy");
  }
  console.log(`mailer:   to ${to}: ${subject}`);
}
