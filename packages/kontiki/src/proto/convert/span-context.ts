import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import type { SpanContext } from '../../common/tracing.js';
import { SpanContextProtoSchema } from '../gen/ratis/common/rpc_pb.js';

/** SpanContextProto: the field in which requests carry their trace (spec: client 16). */
export function encodeSpanContext(context: SpanContext): Uint8Array {
  return toBinary(SpanContextProtoSchema, create(SpanContextProtoSchema, { context }));
}

/** Undefined when the context is missing or unreadable: tracing never fails a request. */
export function decodeSpanContext(bytes: Uint8Array | undefined): SpanContext | undefined {
  if (bytes === undefined) return undefined;
  try {
    return fromBinary(SpanContextProtoSchema, bytes).context;
  } catch {
    return undefined;
  }
}
