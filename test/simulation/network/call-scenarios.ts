import { Metadata } from "@grpc/grpc-js";
import { toServiceError } from "../../../src/wire/status.ts";
import { answering, refusal, type Scenario, withEcho } from "./echo-scenario.ts";
import { until } from "./echo-service.ts";

export const unaryScenarios: readonly Scenario[] = [
  {
    name: "a unary call gets its answer",
    run: withEcho(answering, (echo) => echo.ask("hello")),
    expected: "answer hello",
  },
  {
    name: "an answer can be empty",
    run: withEcho(
      () => ({ ask: (_call, answer) => answer(null, "") }),
      (echo) => echo.ask("hello"),
    ),
    expected: "answer ",
  },
  {
    name: "metadata and deadline reach the handler",
    run: withEcho(
      () => ({
        ask: (call, answer) =>
          answer(null, `${call.metadata.get("quire-forwarded")} ${Number.isFinite(call.getDeadline())}`),
      }),
      async (echo, { wallMs }) => {
        const metadata = new Metadata();
        metadata.set("quire-forwarded", "1");
        return [await echo.ask("?", { metadata, deadline: wallMs() + 60_000 }), await echo.ask("?")];
      },
    ),
    expected: ["answer 1 true", "answer  false"],
  },
  {
    name: "a refusal arrives with its details",
    run: withEcho(
      () => ({ ask: (_call, answer) => answer(toServiceError(refusal)) }),
      (echo) => echo.ask("hello"),
    ),
    expected: "9 NOT_LEADER ask node 2",
  },
  {
    name: "an error of a handler is hidden from the client",
    run: withEcho(
      () => ({
        ask: () => {
          throw new Error("secret");
        },
      }),
      (echo) => echo.ask("hello"),
    ),
    expected: "2 INTERNAL Unknown error",
  },
  {
    name: "an unknown method is unsupported",
    run: withEcho(answering, (echo) => echo.ask("hello", { path: "/test.Echo/No" })),
    expected: "12 UNSUPPORTED The server does not implement the method /test.Echo/No",
  },
  {
    name: "a malformed request is refused",
    run: withEcho(answering, (echo) => echo.ask("malformed")),
    expected: "3 INVALID_FIELD the request cannot be decoded",
  },
  {
    name: "a request above the size limit is refused",
    run: withEcho(answering, async (echo) => (await echo.ask("x".repeat(4 * 1024 * 1024))).slice(0, 40)),
    expected: "8 THROTTLED Received message larger than",
  },
  {
    name: "a deadline cancels the call on both sides",
    run: withEcho(
      (echo) => ({ ask: (call) => echo().watchServer(call) }),
      async (echo, transport) => {
        let answer = "";
        // On a slow machine, the deadline may pass before the call arrives. Then another call gets more time, and both
        // may arrive.
        for (let ms = 100; echo.arrived === 0; ms *= 4)
          answer = await echo.ask("hello", { deadline: transport.wallMs() + ms });
        await until(transport, () => echo.atServer.length === echo.arrived);
        return [answer, [...new Set(echo.atServer)]];
      },
    ),
    expected: ["4 DEADLINE Deadline exceeded", ["cancelled"]],
  },
  {
    name: "a call with a past deadline fails",
    run: withEcho(answering, (echo, { wallMs }) => echo.ask("hello", { deadline: wallMs() - 1 })),
    expected: "4 DEADLINE Deadline exceeded",
  },
  {
    name: "a client can cancel a call",
    run: withEcho(
      (echo) => ({ ask: (call) => echo().watchServer(call) }),
      async (echo, transport) => {
        const abort = new AbortController();
        const asked = echo.ask("hello", { signal: abort.signal });
        await until(transport, () => echo.arrived > 0);
        abort.abort();
        const answer = await asked;
        await until(transport, () => echo.atServer.length > 0);
        return [answer, echo.atServer];
      },
    ),
    expected: ["1 CANCELLED Cancelled on client", ["cancelled"]],
  },
  {
    name: 'a handler gets the event "cancelled" also after its answer',
    run: withEcho(
      (echo) => ({
        ask: (call, answer) => {
          echo().watchServer(call);
          answer(null, "yes");
        },
      }),
      async (echo, transport) => {
        const answer = await echo.ask("hello");
        await until(transport, () => echo.atServer.length > 0);
        return [answer, echo.atServer];
      },
    ),
    expected: ["answer yes", ["cancelled"]],
  },
];
