/**
 * The tracing abstraction: the broker reports operations and their duration, and the host application decides where to
 * export them.
 */

export type SpanKind = 'server' | 'client' | 'producer';
export type Attributes = Readonly<Record<string, string | number>>;

export interface Span {
  /**
   * Runs `work` with this span active. Spans started inside `work`, even asynchronously, become children of this span.
   */
  run<T>(work: () => T): T;
  set(attributes: Attributes): void;
  /** Ends the span, and must be called only once. If `failure` is given, the span is marked as failed. */
  end(failure?: unknown): void;
}

export interface SpanOptions {
  readonly name: string;
  readonly kind: SpanKind;
  readonly attributes: Attributes;
  /** Request headers, which may carry the parent span (W3C trace context). */
  readonly carrier?: Readonly<Record<string, string | string[] | undefined>>;
}

export interface Tracing {
  /** Whether there is already an active span. */
  readonly isActive: boolean;
  begin(options: SpanOptions): Span;
}

export async function traced<T>(tracing: Tracing, options: SpanOptions, work: () => Promise<T>): Promise<T> {
  const span = tracing.begin(options);
  try {
    const result = await span.run(work);
    span.end();
    return result;
  } catch (failure) {
    span.end(failure);
    throw failure;
  }
}
