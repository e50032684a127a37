/** Wrapped transports must meet the same contract as unwrapped ones. */
import { describeTransport } from '../../rpc/conformance/transport-suite.test-support.js';
import { GrpcTransport } from '../../rpc/grpc/index.js';
import { MemoryTransport } from '../../rpc/memory/index.js';
import type { RpcTransport } from '../../rpc/transport.js';
import { nodeRuntime } from '../../runtime/index.js';
import { DisturbedTransport } from './faulty-transport.js';
import { Links } from './links.js';

const runtime = nodeRuntime();

function describeDisturbed(name: string, inner: RpcTransport, disturb: (links: Links) => void) {
  const links = new Links(runtime);
  disturb(links);
  const transport = new DisturbedTransport('client', inner, links);
  const host = inner instanceof GrpcTransport ? '127.0.0.1' : 'localhost';
  describeTransport({ name, transport, host });
}

const memory = new MemoryTransport({ runtime });
describeDisturbed('memory, undisturbed', memory, () => undefined);
describeDisturbed('gRPC, undisturbed', new GrpcTransport(), () => undefined);
describeDisturbed('memory, each message waits for a promise', memory, (links) => {
  links.intercept({}, () => Promise.resolve());
});
describeDisturbed('gRPC, each message comes later', new GrpcTransport(), (links) => {
  links.delay(1);
});
