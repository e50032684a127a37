/** The W3C trace context fields that a span propagates to the next process. */
export type SpanContext = Readonly<Record<string, string>>;

/** A traced operation, from its start until `end`. */
export interface TraceSpan {
  /** The context for requests that this operation sends; undefined when it is not recorded. */
  readonly context: SpanContext | undefined;
  /** Ends the span; with `error`, as failed. */
  end(error?: Error): void;
}

/** Records spans. Absent when tracing is disabled, so that it then costs nothing. */
export interface Tracing {
  /** Starts a child span of `parent`. Without one, a client span uses the program's active span. */
  start(
    name: string,
    kind: 'client' | 'server' | 'internal',
    attributes: Readonly<Record<string, string | number>>,
    parent?: SpanContext,
  ): TraceSpan;
}
