// A driver of survive.ts. It runs in the folder of the installed packages, and applies decorators as functions.
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const { resolve } = createRequire(join(process.cwd(), "index.js"));
const load = (name) => import(pathToFileURL(resolve(name)));
await load("reflect-metadata");
const { Controller, Module } = await load("@nestjs/common");
const { NestFactory } = await load("@nestjs/core");
const { ClientProxyFactory, Ctx, EventPattern, MessagePattern, Payload, Transport } =
  await load("@nestjs/microservices");
const { firstValueFrom } = await load("rxjs");

const [command, urls, queue] = process.argv.slice(2);
const options = {
  urls: urls.split(","),
  queue,
  queueOptions: { durable: true },
  persistent: true,
  socketOptions: { reconnectTimeInSeconds: 0.1 },
};
let connections = 0;
const watch = ({ status }) =>
  status.subscribe((now) => now === "connected" && console.log(`connected ${++connections}`));

class Orders {
  placed(number, context) {
    console.log(`read ${number} ${Number(context.getMessage().fields.redelivered)}`);
    context.getChannelRef().ack(context.getMessage());
  }

  double(number, context) {
    context.getChannelRef().ack(context.getMessage());
    return number * 2;
  }
}

async function consume() {
  for (const [name, pattern] of Object.entries({ placed: EventPattern, double: MessagePattern })) {
    Payload()(Orders.prototype, name, 0);
    Ctx()(Orders.prototype, name, 1);
    pattern(name)(Orders.prototype, name, Object.getOwnPropertyDescriptor(Orders.prototype, name));
  }
  Controller()(Orders);
  class Shop {}
  Module({ controllers: [Orders] })(Shop);
  const settings = {
    transport: Transport.RMQ,
    options: { ...options, noAck: false, prefetchCount: 20 },
    logger: ["error"],
  };
  const service = await NestFactory.createMicroservice(Shop, settings);
  watch(service);
  await service.listen();
  console.log("listening");
}

async function produce(client) {
  watch(client);
  for (let number = 1; ; number++) {
    const before = connections;
    const isAcked = await firstValueFrom(client.emit("placed", number), { defaultValue: true }).then(
      () => true,
      (error) => console.error(String(error?.err ?? error)),
    );
    // After a reconnect, the library sends an unconfirmed message again.
    if (connections !== before) console.log(`again ${number}`);
    if (isAcked) console.log(`acked ${number}`);
    await sleep(5);
  }
}

async function request(client) {
  console.log(`answers ${await Promise.all([1, 2, 3].map((number) => firstValueFrom(client.send("double", number))))}`);
  await client.close();
}

if (command === "consume") await consume();
else await { produce, request }[command](ClientProxyFactory.create({ transport: Transport.RMQ, options }));
