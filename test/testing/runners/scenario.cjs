const assert = require("node:assert/strict");

/** A user's test with a failover, a retry and a delay. Each runner passes the package as it has loaded it. */
module.exports = async function scenario({ startTestCluster, QuireError }) {
  const cluster = await startTestCluster();
  try {
    await cluster.connect({ compression: "zstd" });
    const quire = await cluster.connect({ compression: "gzip" });
    const orders = quire.topic("orders");
    await assert.rejects(orders.describe(), QuireError);
    await orders.create({ partitions: 1 });
    const attempts = [];
    await orders.work("billing", (order, { attempt }) => {
      attempts.push(`${order.id}/${attempt}`);
      if (order.id === 1 && attempt === 1) throw new Error("not now");
    });
    const consumed = new Promise((resolve, reject) =>
      orders.consume("audit", ({ value }) => resolve(value.id), { from: "earliest" }).catch(reject),
    );

    const [{ leader }] = await orders.partitions();
    cluster.pause(leader);
    await quire.transaction((tx) => tx.send(orders, { id: 1 }, { key: Buffer.from("key") }));
    await orders.send({ id: 2 }, { deliverAt: new Date(cluster.clock.now() + 600_000) });
    await orders.schedule("hourly", { id: 3 }, { everyMs: 3_600_000 });
    assert.equal(await consumed, 1);
    await cluster.clock.advance("1 hour");

    assert.equal(attempts.join(), "1/1,1/2,2/1,3/1");
  } finally {
    await cluster.stop();
  }
};
