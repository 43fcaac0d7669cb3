/**
 * A Nest application as `nest new` sets it up: CommonJS, with the compiler's older decorators. nestjs.slow.test.ts
 * compiles and loads it.
 */
import { EventEmitter, once } from "node:events";
import { Controller, Inject, Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import {
  type ClientProxy,
  ClientsModule,
  Ctx,
  EventPattern,
  MessagePattern,
  Payload,
  RpcException,
} from "@nestjs/microservices";
import {
  QUIRE_TRANSPORT,
  QuireClientProxy,
  type QuireClientProxyOptions,
  type QuireContext,
  QuireServer,
} from "quiremq/nestjs";
import { concat, finalize, NEVER, of, range, throwError } from "rxjs";

/** Handlers report what they see here, and the test releases those that wait. */
export const probe = new EventEmitter();

@Controller()
class ShopController {
  constructor(@Inject("QUIRE") private readonly proxy: ClientProxy) {}

  @EventPattern("order:Placed", QUIRE_TRANSPORT, { quire: { retries: { attempts: 2, delayMsMin: 1 } } })
  async placed(@Payload() order: { fails?: true; waits?: true }, @Ctx() context: QuireContext) {
    const released = order.waits && once(probe, "release");
    probe.emit("placed", [
      order,
      context.getPattern(),
      context.getKey(),
      context.getHeader("shop"),
      context.getAttempt(),
      context.getJob()?.priority,
    ]);
    if (order.fails) throw new RpcException("out of stock");
    if (!released) return;
    await released;
    this.proxy.emit("invoices", order);
  }

  @MessagePattern({ cmd: "answer" })
  answer(@Payload() question: string) {
    if (question === "refuse") throw new RpcException({ code: 404, message: "no such item" });
    if (question === "crash") throw new Error("a secret");
    if (question === "stream") return concat(of(1, 2), throwError(new RpcException("no more")));
    if (question === "flood") return range(0, 20_000);
    if (question !== "hang") return question;
    probe.emit("hanging");
    return NEVER.pipe(finalize(() => probe.emit("unsubscribed")));
  }
}

export async function start(options: QuireClientProxyOptions) {
  @Module({
    imports: [ClientsModule.register([{ name: "QUIRE", customClass: QuireClientProxy, options }])],
    controllers: [ShopController],
  })
  class ShopModule {}

  const app = await NestFactory.createMicroservice(ShopModule, {
    strategy: new QuireServer({ ...options, group: "shop" }),
    logger: false,
  });
  await app.listen();
  return app;
}
