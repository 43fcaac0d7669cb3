import { toServiceError } from "../../../src/wire/status.ts";
import { ALL, echoing, eventsOfBoth, refusal, type Scenario, withEcho } from "./echo-scenario.ts";
import { type EchoHandlers, type ServerStream, until } from "./echo-service.ts";

export const streamScenarios: readonly Scenario[] = [
  {
    name: "a bidirectional stream ends when both sides have ended it",
    run: withEcho(echoing, async (echo, transport) => {
      const call = echo.talk();
      for (const text of ["a", "", "c"]) call.write(text);
      call.end();
      await until(
        transport,
        () => echo.client.includes("end") && echo.atServer.includes("cancelled") && echo.atServer.includes("close"),
      );
      return eventsOfBoth(echo);
    }),
    expected: {
      client: ["data a", "data ", "data c", "status 0", "end"],
      atServer: ["data a", "data ", "data c", "end", "cancelled", "close"],
    },
  },
  {
    name: "the callback of a write runs later",
    run: withEcho(echoing, async (echo, transport) => {
      const call = echo.talk();
      call.write("a", () => echo.client.push("written"));
      echo.client.push("after write");
      await until(transport, () => echo.client.includes("data a") && echo.client.includes("written"));
      call.cancel();
      return [...echo.client].sort();
    }),
    expected: ["after write", "data a", "written"],
  },
  {
    name: "a server can refuse a stream after a message",
    run: withEcho(
      (echo) => ({
        talk: (call) => {
          echo().watchServer(call, ALL);
          call.on("data", () => call.emit("error", toServiceError(refusal)));
        },
      }),
      async (echo, transport) => {
        echo.talk().write("a");
        await until(
          transport,
          () => echo.client.includes("end") && echo.atServer.includes("cancelled") && echo.atServer.includes("close"),
        );
        return eventsOfBoth(echo);
      },
    ),
    expected: {
      client: ["error 9 NOT_LEADER ask node 2", "status 9", "end"],
      atServer: ["data a", "error", "cancelled", "close"],
    },
  },
  {
    name: "a server can end a stream before the client, whose later writes still get their callbacks",
    run: withEcho(
      (echo) => ({
        talk: (call) => {
          echo().watchServer(call, ALL);
          call.on("data", () => {
            call.write("bye");
            call.end();
          });
        },
      }),
      async (echo, transport) => {
        const call = echo.talk();
        call.write("a");
        await until(
          transport,
          () => echo.client.includes("end") && echo.atServer.includes("cancelled") && echo.atServer.includes("close"),
        );
        call.write("b", () => echo.client.push("written"));
        await until(transport, () => echo.client.includes("written"));
        return eventsOfBoth(echo);
      },
    ),
    expected: { client: ["data bye", "status 0", "end", "written"], atServer: ["data a", "cancelled", "close"] },
  },
  {
    name: "a client can cancel a stream",
    run: withEcho(echoing, async (echo, transport) => {
      const call = echo.talk();
      call.write("a");
      await until(transport, () => echo.client.includes("data a"));
      call.cancel();
      echo.client.push("after cancel");
      await until(
        transport,
        () => echo.client.includes("end") && echo.atServer.includes("cancelled") && echo.atServer.includes("close"),
      );
      return eventsOfBoth(echo);
    }),
    expected: {
      client: ["data a", "after cancel", "error 1 CANCELLED Cancelled on client", "status 1", "end"],
      atServer: ["data a", "end", "cancelled", "close"],
    },
  },
  {
    name: "a malformed message ends its stream",
    run: withEcho(echoing, async (echo, transport) => {
      echo.talk().write("malformed");
      await until(
        transport,
        () => echo.client.includes("end") && echo.atServer.includes("cancelled") && echo.atServer.includes("close"),
      );
      return eventsOfBoth(echo);
    }),
    expected: {
      client: ["error 3 INVALID_FIELD the request cannot be decoded", "status 3", "end"],
      atServer: ["cancelled", "close"],
    },
  },
  {
    name: "a server stream gives all answers in order",
    run: withEcho(
      (echo) => ({
        tell: (call) => {
          echo().watchServer(call, ["error", "cancelled", "close"]);
          for (let i = 0; i < 3; i++) call.write(`${call.request} ${i}`);
          call.end();
        },
      }),
      async (echo, transport) => {
        echo.tell("x");
        await until(
          transport,
          () => echo.client.includes("end") && echo.atServer.includes("cancelled") && echo.atServer.includes("close"),
        );
        return eventsOfBoth(echo);
      },
    ),
    expected: { client: ["data x 0", "data x 1", "data x 2", "status 0", "end"], atServer: ["cancelled", "close"] },
  },
  {
    name: "a server can refuse a stream before its first answer",
    run: withEcho(
      () => ({ tell: (call) => void call.emit("error", toServiceError(refusal)) }),
      async (echo, transport) => {
        echo.tell("x");
        await until(transport, () => echo.client.includes("end"));
        return echo.client;
      },
    ),
    expected: ["error 9 NOT_LEADER ask node 2", "status 9", "end"],
  },
];

const KIB_64 = "x".repeat(65_536);

/** Handlers that pause each stream from its start. */
const slowServer =
  (calls: ServerStream[]): (() => EchoHandlers) =>
  () => ({
    talk: (call) => {
      call.pause();
      calls.push(call);
    },
  });

export const pressureScenarios: readonly Scenario[] = [
  {
    name: "a paused server makes the client wait, and then gets all messages",
    run: (transport) => {
      const calls: ServerStream[] = [];
      return withEcho(slowServer(calls), async (echo) => {
        const call = echo.talk();
        let called = 0;
        for (let i = 0; i < 320; i++) call.write(KIB_64, () => (called += 1));
        await until(transport, () => called > 8);
        // Time for writes without flow control. On a slow machine, fewer of them finish, and the test notices less.
        await transport.wait(200);
        const waiting = called < 200;
        let got = 0;
        calls[0]?.on("data", () => (got += 1));
        calls[0]?.resume();
        await until(transport, () => got === 320 && called === 320);
        call.cancel();
        return { waiting, got, called };
      })(transport);
    },
    expected: { waiting: true, got: 320, called: 320 },
  },
  {
    name: 'a paused client makes the server wait for the event "drain"',
    run: withEcho(
      (echo) => ({
        tell: (call) => {
          let left = 320;
          const pump = (): void => {
            while (left > 0) {
              left -= 1;
              if (!call.write(KIB_64)) break;
            }
            if (left === 0) echo().atServer.push("all written");
            if (left === 0) call.end();
          };
          call.on("drain", pump);
          pump();
        },
      }),
      async (echo, transport) => {
        const call = echo.tell("x");
        call.pause();
        // Time for writes without flow control, as above.
        await transport.wait(200);
        const before = [...echo.atServer];
        call.resume();
        await until(transport, () => echo.client.includes("end"));
        return { before, got: echo.client.length - 2, after: echo.atServer };
      },
    ),
    expected: { before: [], got: 320, after: ["all written"] },
  },
];
