import assert from 'node:assert/strict';
import { test } from 'node:test';
import { context, propagation, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';

test('a write is one trace, from the caller through the leader to the followers', async (t) => {
  const exporter = new InMemorySpanExporter();
  const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
  trace.setGlobalTracerProvider(provider);
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  t.after(() => {
    trace.disable();
    context.disable();
    propagation.disable();
  });
  const options = { 'raft.otel.tracing.enabled': true };
  await using cluster = await MiniCluster.start({
    stateMachine: () => new RecordingStateMachine(),
    options,
  });
  await cluster.waitForLeader();
  await using client = cluster.client({ options });
  const caller = provider.getTracer('test').startSpan('caller');
  const { traceId } = caller.spanContext();
  await context.with(trace.setSpan(context.active(), caller), () =>
    client.async().send(bytes('x')),
  );
  const ofTrace = (name: string) =>
    exporter
      .getFinishedSpans()
      .filter((span) => span.name === name && span.spanContext().traceId === traceId);
  await eventually('both followers are in the trace', () => {
    return ofTrace('raft.server.appendEntriesAsync').length >= 2;
  });
  const [sent] = ofTrace('Async::send');
  assert.equal(sent?.parentSpanContext?.spanId, caller.spanContext().spanId);
  assert.equal(sent?.attributes['raft.operation.type'], 'WRITE');
  const served = ofTrace('raft.server.submitClientRequestAsync');
  assert.ok(served.length >= 1);
  for (const span of served) {
    assert.equal(span.parentSpanContext?.spanId, sent?.spanContext().spanId);
  }
});
