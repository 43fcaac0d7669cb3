import type {
  Attributes,
  Context,
  ContextManager,
  Link,
  Span,
  SpanOptions,
  SpanStatusCode,
  TextMapGetter,
  TextMapPropagator,
  TracerProvider,
} from "@opentelemetry/api";
import { QuireError } from "../../base/errors.ts";
import type { Logger } from "../../base/ports.ts";
import type { HeaderContent } from "../../wire/codecs/records-codec.ts";
import { ROOT_CONTEXT } from "./root-context.ts";

/** What an application has registered with OpenTelemetry. */
interface Registry {
  readonly trace?: TracerProvider;
  readonly context?: ContextManager;
  readonly propagation?: TextMapPropagator;
}

/**
 * The global symbol under which all copies and versions 1.x of `@opentelemetry/api` share what the application has
 * registered.
 */
const REGISTRY: unique symbol = Symbol.for("opentelemetry.js.api.1");
/** The key of the span in a context. It is the same in all copies of the API. */
const SPAN_KEY = Symbol.for("OpenTelemetry Context Key SPAN");
/** In a context with this value, the SDK starts no spans. */
const SUPPRESS_KEY = Symbol.for("OpenTelemetry SDK Context Key SUPPRESS_TRACING");
const ERROR: SpanStatusCode = 2;
const SCOPE = "quiremq";
/**
 * The version of the semantic conventions that the names of spans and attributes follow. Collectors can translate them
 * into those of other versions.
 */
const SCHEMA_URL = "https://opentelemetry.io/schemas/1.45.0";

const registry = (): Registry | undefined => (globalThis as { readonly [REGISTRY]?: Registry })[REGISTRY];

/** Reads the headers of a record for a propagator. */
const headerGetter: TextMapGetter<readonly HeaderContent[]> = {
  keys: (headers) => headers.map(({ key }) => key),
  get: (headers, name) => {
    const value = headers.find(({ key }) => key === name)?.value;
    return value === undefined || typeof value === "string" ? value : Buffer.from(value).toString();
  },
};

/**
 * The OpenTelemetry of the application. Uses the registered objects directly instead of importing `@opentelemetry/api`.
 * Therefore, it loads nothing, and also works in bundles and with several copies of the API, whose newer versions
 * refuse to use what an older one has registered.
 *
 * An error of OpenTelemetry is logged and goes no further.
 */
export class OpenTelemetry {
  /** The context of the client's own requests, for which no instrumentation creates spans. */
  static readonly untraced: Context = ROOT_CONTEXT.setValue(SUPPRESS_KEY, true);
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Whether the application has registered a tracer provider. This can change at any time. */
  static get isRegistered(): boolean {
    return registry()?.trace !== undefined;
  }

  /** Starts a span whose parent is the span in `parent`. */
  startSpan(name: string, options: SpanOptions, parent: Context): StartedSpan {
    const span = this.#attempt(() =>
      registry()?.trace?.getTracer(SCOPE, undefined, { schemaUrl: SCHEMA_URL }).startSpan(name, options, parent),
    );
    return new StartedSpan(span, span === undefined ? parent : parent.setValue(SPAN_KEY, span), (use) =>
      this.#attempt(use),
    );
  }

  /** The context of the caller. */
  active(): Context {
    return this.#attempt(() => registry()?.context?.active()) ?? ROOT_CONTEXT;
  }

  /** Calls `run` once, within `context`, and returns its result or throws its error. */
  within<Result>(context: Context, run: () => Result): Result {
    const calls: ({ readonly result: Result } | { readonly thrown: unknown })[] = [];
    const call = (): void => {
      try {
        calls.push({ result: run() });
      } catch (thrown) {
        calls.push({ thrown });
      }
    };
    this.#attempt(() => registry()?.context?.with(context, call));
    const [outcome] = calls;
    // There is no context manager, or it has failed before the call.
    if (outcome === undefined) return run();
    if ("thrown" in outcome) throw outcome.thrown;
    return outcome.result;
  }

  /** The names of the headers that carry a context, such as `traceparent`. */
  headerNames(): readonly string[] {
    return this.#attempt(() => registry()?.propagation?.fields()) ?? [];
  }

  /** Returns the headers that carry `context` to the consumers of a record. */
  toHeaders(context: Context): readonly HeaderContent[] {
    const headers: HeaderContent[] = [];
    this.#attempt(() =>
      registry()?.propagation?.inject(context, headers, {
        set: (_, key, value) => void headers.push({ key, value: String(value) }),
      }),
    );
    return headers;
  }

  /** Returns the context that the headers of a record carry. Without such headers, the context has no span. */
  fromHeaders(headers: readonly HeaderContent[]): Context {
    if (headers.length === 0) return ROOT_CONTEXT;
    return this.#attempt(() => registry()?.propagation?.extract(ROOT_CONTEXT, headers, headerGetter)) ?? ROOT_CONTEXT;
  }

  /** Returns a link to the span of a context, if it has one. */
  linksTo(context: Context): Link[] {
    const spanContext = this.#attempt(() => (context.getValue(SPAN_KEY) as Span | undefined)?.spanContext());
    return spanContext === undefined ? [] : [{ context: spanContext }];
  }

  #attempt<Result>(use: () => Result): Result | undefined {
    try {
      return use();
    } catch (error) {
      this.#logger.debug({ error }, "OpenTelemetry has failed; a span may be missing");
      return undefined;
    }
  }
}

/** A span that has been started, or nothing if OpenTelemetry has failed to start it. */
export class StartedSpan {
  /** The context in which this span is the active one. */
  readonly context: Context;
  readonly #span: Span | undefined;
  readonly #attempt: (use: () => void) => void;

  constructor(span: Span | undefined, context: Context, attempt: (use: () => void) => void) {
    this.#span = span;
    this.context = context;
    this.#attempt = attempt;
  }

  end(attributes: Attributes = {}): void {
    const span = this.#span;
    if (span !== undefined) this.#attempt(() => span.setAttributes(attributes).end());
  }

  /** Ends the span with an error. */
  fail(error: unknown, attributes: Attributes = {}): void {
    const span = this.#span;
    if (span === undefined) return;
    this.#attempt(() => {
      const message = error instanceof Error ? error.message : String(error);
      span.setAttributes({ ...attributes, "error.type": errorType(error) });
      span.setStatus({ code: ERROR, message });
      span.recordException(error instanceof Error ? error : message);
    });
    this.end();
  }
}

/** `_OTHER` is the value of the conventions for errors without a type. */
function errorType(error: unknown): string {
  if (error instanceof QuireError) return error.reason;
  return error instanceof Error ? error.name : "_OTHER";
}
