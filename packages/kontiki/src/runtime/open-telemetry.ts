import type * as OpenTelemetry from '@opentelemetry/api';
import { messageOf, toError } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import type { TraceSpan, Tracing } from '../common/tracing.js';
import { ConfigurationError } from '../config/errors.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { requirePackage } from './native-module.js';

/** Ratis' tracer name, so that Kontiki's and Ratis' spans are found together. */
const TRACER = 'org.apache.ratis';
const KEY = 'raft.otel.tracing.enabled';

const NO_SPAN: TraceSpan = { context: undefined, end: () => undefined };

/**
 * The program's own tracing, or OpenTelemetry if the configuration enables it. Its exceptions are
 * logged, so tracing never fails a request.
 */
export function tracingOf(
  properties: RaftProperties,
  own: Tracing | undefined,
  logger: Logger,
): Tracing | undefined {
  const tracing =
    own ?? (properties.get('raft.otel.tracing.enabled') ? openTelemetryTracing() : undefined);
  if (tracing === undefined) return undefined;
  const guard = <T>(action: () => T, otherwise: T): T => {
    try {
      return action();
    } catch (thrown) {
      logger.log('warn', `tracing failed: ${messageOf(thrown)}`, { error: toError(thrown) });
      return otherwise;
    }
  };
  return {
    start(name, kind, attributes, parent) {
      const span = guard(() => tracing.start(name, kind, attributes, parent), NO_SPAN);
      return { context: span.context, end: (error) => guard(() => span.end(error), undefined) };
    },
  };
}

/**
 * Records spans with `@opentelemetry/api`, which does nothing until the program sets up an SDK.
 * Throws ConfigurationError if the package is not installed.
 */
export function openTelemetryTracing(): Tracing {
  const api = loadApi();
  const tracer = api.trace.getTracer(TRACER);
  const kinds = {
    client: api.SpanKind.CLIENT,
    server: api.SpanKind.SERVER,
    internal: api.SpanKind.INTERNAL,
  };
  return {
    start(name, kind, attributes, parent) {
      // A span that serves a request belongs to the sender's trace, not to the locally active one.
      const base = kind === 'client' ? api.context.active() : api.ROOT_CONTEXT;
      const above = parent === undefined ? base : api.propagation.extract(base, parent);
      const span = tracer.startSpan(name, { kind: kinds[kind], attributes }, above);
      const carrier: Record<string, string> = {};
      api.propagation.inject(api.trace.setSpan(above, span), carrier);
      return {
        context: Object.keys(carrier).length === 0 ? undefined : carrier,
        end(error) {
          if (error !== undefined) {
            span.recordException(error);
            span.setStatus({ code: api.SpanStatusCode.ERROR, message: error.message });
          }
          span.end();
        },
      };
    },
  };
}

function loadApi(): typeof OpenTelemetry {
  try {
    return requirePackage('@opentelemetry/api') as typeof OpenTelemetry;
  } catch (cause) {
    const text = `${KEY} = true needs the package @opentelemetry/api, which can't be loaded`;
    throw new ConfigurationError(KEY, text, { cause });
  }
}
