/**
 * Exports Kontiki's metrics to OpenTelemetry. Requires `@opentelemetry/sdk-metrics`, which the
 * library itself does not depend on.
 *
 * @module kontiki/opentelemetry
 */
export {
  openTelemetryProducer,
  type ProducerOptions,
  type Resource as ProducerResource,
} from './metric-producer.js';
