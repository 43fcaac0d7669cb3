import type { TestContext } from "node:test";
import { context as contexts, propagation, type TextMapPropagator, trace } from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  type ReadableSpan,
  type Sampler,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-node";

export interface RecordedSpans {
  /** Returns the ended spans with this name, in the order of their ends. */
  named(name: string): ReadableSpan[];
  /** Returns the only ended span with this name. */
  only(name: string): ReadableSpan;
}

/** Registers a tracer provider, as an application does, and removes it after the test. */
export function recordSpans(
  context: TestContext,
  options: { readonly sampler?: Sampler; readonly propagator?: TextMapPropagator } = {},
): RecordedSpans {
  const exporter = new InMemorySpanExporter();
  const { sampler, propagator } = options;
  const provider = new NodeTracerProvider({
    spanProcessors: [new SimpleSpanProcessor(exporter)],
    ...(sampler && { sampler }),
  });
  provider.register(propagator && { propagator });
  context.after(async () => {
    removeOpenTelemetry();
    await provider.shutdown();
  });
  const named = (name: string): ReadableSpan[] => exporter.getFinishedSpans().filter((span) => span.name === name);
  return {
    named,
    only: (name) => {
      const [span, ...others] = named(name);
      if (span === undefined || others.length > 0)
        throw new Error(`${others.length + (span ? 1 : 0)} spans are named ${name}`);
      return span;
    },
  };
}

export function removeOpenTelemetry(): void {
  trace.disable();
  contexts.disable();
  propagation.disable();
}
