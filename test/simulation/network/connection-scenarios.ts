import type { QuireError } from "../../../src/base/errors.ts";
import { answering, echoing, eventsOfBoth, type Scenario, withEcho } from "./echo-scenario.ts";
import { Echo, until } from "./echo-service.ts";

/** Ends a scenario that hangs. */
const PATIENCE_MS = 60_000;

export const connectionScenarios: readonly Scenario[] = [
  {
    name: "without a server, calls fail as unreachable",
    run: withEcho(answering, async (_echo, transport) => {
      const unreachable = new Echo(
        _echo.server,
        transport.dial(await transport.closedAddress(), { "grpc.enable_retries": 0 }),
        0,
      );
      const ready = await unreachable.channel.ready(transport.wallMs() + PATIENCE_MS).then(
        () => "ready",
        (error: QuireError) => error.reason,
      );
      const answers = [await unreachable.ask("hello"), await unreachable.ask("again")];
      unreachable.talk();
      await until(transport, () => unreachable.client.includes("end"));
      unreachable.channel.close();
      return [ready, answers, unreachable.client];
    }),
    expected: [
      "BROKER_UNREACHABLE",
      ["14 BROKER_UNREACHABLE No connection established", "14 BROKER_UNREACHABLE No connection established"],
      ["error 14 BROKER_UNREACHABLE No connection established", "status 14", "end"],
    ],
  },
  {
    name: "a channel is ready until it is closed",
    run: withEcho(answering, async (echo, transport) => {
      await echo.channel.ready(transport.wallMs() + PATIENCE_MS);
      const answer = await echo.ask("hello");
      echo.channel.close();
      const closed = await echo.channel
        .ready(transport.wallMs() + PATIENCE_MS)
        .catch((error: QuireError) => error.reason);
      return [answer, closed];
    }),
    expected: ["answer hello", "CANCELLED"],
  },
  {
    name: "a broken connection fails its calls, and the next call opens a new connection",
    run: withEcho(
      (echo) => ({
        ...echoing(echo),
        ask: (call, answer) => {
          echo().arrived += 1;
          if (call.request === "hello") answer(null, "hello");
        },
      }),
      async (echo, transport) => {
        const call = echo.talk();
        call.write("a");
        await until(transport, () => echo.client.includes("data a"));
        const asked = echo.ask("no answer");
        await until(transport, () => echo.arrived === 2);
        transport.breakConnections();
        const lost = await asked;
        await until(
          transport,
          () => echo.client.includes("end") && echo.atServer.includes("cancelled") && echo.atServer.includes("close"),
        );
        return { lost, again: await echo.ask("hello"), ...eventsOfBoth(echo) };
      },
    ),
    expected: {
      lost: "14 BROKER_UNREACHABLE read ECONNRESET",
      again: "answer hello",
      client: ["data a", "error 14 BROKER_UNREACHABLE read ECONNRESET", "status 14", "end"],
      atServer: ["data a", "end", "cancelled", "close"],
    },
  },
  {
    name: "without packets, a call waits until its deadline, and messages arrive afterwards",
    run: withEcho(
      (echo) => ({ ...echoing(echo), ...answering() }),
      async (echo, transport) => {
        const call = echo.talk();
        call.write("a");
        await until(transport, () => echo.client.includes("data a"));
        transport.freeze();
        call.write("b");
        const answer = await echo.ask("hello", { deadline: transport.wallMs() + 300 });
        const before = [...echo.client];
        transport.thaw();
        await until(transport, () => echo.client.includes("data b"));
        call.cancel();
        return { answer, before, after: echo.client.slice(0, 2) };
      },
    ),
    expected: { answer: "4 DEADLINE Deadline exceeded", before: ["data a"], after: ["data a", "data b"] },
  },
];

export const shutdownScenarios: readonly Scenario[] = [
  {
    name: "a graceful shutdown lets running calls end and takes no new ones",
    run: withEcho(
      (echo) => ({
        ask: (call, answer) => {
          echo().atServer.push(call.request);
          echo().finish = () => answer(null, "done");
        },
      }),
      async (echo, transport) => {
        const asked = echo.ask("slow");
        await until(transport, () => echo.atServer.length > 0);
        let isDown = false;
        echo.server.tryShutdown(() => {
          isDown = true;
        });
        const refused = (await echo.ask("late")).replace(/^(14 BROKER_UNREACHABLE).*/, "$1");
        const before = isDown;
        echo.finish();
        const answer = await asked;
        await until(transport, () => isDown);
        return { refused, before, answer, isDown, atServer: echo.atServer };
      },
    ),
    expected: {
      refused: "14 BROKER_UNREACHABLE",
      before: false,
      answer: "answer done",
      isDown: true,
      atServer: ["slow"],
    },
  },
  {
    name: "a graceful shutdown closes idle connections at once",
    run: withEcho(answering, async (echo, transport) => {
      const answer = await echo.ask("hello");
      let isDown = false;
      echo.server.tryShutdown(() => {
        isDown = true;
      });
      await until(transport, () => isDown);
      return { answer, isDown, refused: (await echo.ask("late")).slice(0, 2) };
    }),
    expected: { answer: "answer hello", isDown: true, refused: "14" },
  },
  {
    name: "a forced shutdown cancels all calls",
    run: withEcho(
      (echo) => ({ ...echoing(echo), ask: (call) => echo().watchServer(call) }),
      async (echo, transport) => {
        const call = echo.talk();
        call.write("a");
        await until(transport, () => echo.client.includes("data a"));
        const asked = echo.ask("no answer");
        await until(transport, () => echo.arrived === 2);
        echo.server.forceShutdown();
        const answer = await asked;
        await until(transport, () => echo.client.includes("end") && echo.atServer.length >= 4);
        return { answer, client: echo.client, atServer: echo.atServer };
      },
    ),
    expected: {
      answer: "1 BROKER_UNREACHABLE Call cancelled",
      client: ["data a", "error 1 BROKER_UNREACHABLE Call cancelled", "status 1", "end"],
      atServer: ["data a", "cancelled", "cancelled", "close"],
    },
  },
];
