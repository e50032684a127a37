/**
 * The front end for Apache Ozone's clients: it translates their calls to an OM into calls to ours.
 * It keeps no state and finds the leader itself, so that of any node can reply. The clients then
 * talk to the datanodes directly.
 */
import {
  GrpcTransport,
  type Logger,
  type MetricRegistries,
  type RpcServer,
  type Runtime,
  type ServerCall,
  StatusCode,
} from 'kontiki';
import { formatAddress } from '../model/address.js';
import type { Audit } from '../model/audit.js';
import { messageOf, notYetUsable } from '../model/errors.js';
import type { OmClient } from '../rpc/api/om-api.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import { CONTROL_LIMITS } from '../rpc/transport.js';
import { HadoopServer, type HadoopServerOptions } from './hadoop-server.js';
import { OZONE_METRICS, OzoneService } from './service.js';
import type { OzoneSettings } from './settings.js';
import { refusesConnections, StoppedNodes } from './stopped-nodes.js';

export const GRPC_PATH = '/hadoop.ozone.OzoneManagerService/submitRequest';
/** What Ozone's clients accept. */
const MAX_RESPONSE_BYTES = 128 * 1024 * 1024;

export interface OzoneFrontEndOptions {
  readonly om: OmClient;
  readonly scm: ScmClient;
  readonly host: string;
  /** 0 chooses a free port. */
  readonly rpcPort: number;
  readonly grpcPort: number;
  readonly settings: OzoneSettings;
  /** Stands in for the probe of a datanode. */
  readonly isStopped?: typeof refusesConnections;
  readonly audit?: Audit | undefined;
  readonly metrics: MetricRegistries;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

export interface OzoneFrontEnd {
  readonly rpcPort: number;
  readonly grpcPort: number;
  /** Stops listening, lets calls in flight finish for `closeGraceMs`, and then breaks them. */
  close(): Promise<void>;
}

export async function startOzoneFrontEnd(options: OzoneFrontEndOptions): Promise<OzoneFrontEnd> {
  const { host, settings, metrics, runtime, isStopped = refusesConnections } = options;
  const registry = metrics.acquireSet(OZONE_METRICS, 'gateway');
  const stoppedNodes = new StoppedNodes(runtime.clock, isStopped);
  const { submit } = new OzoneService({ ...options, registry, stoppedNodes });
  const hadoop = new HadoopServer({ ...options, submit });
  const grpc = createGrpcServer({ ...options, submit }, host, options.grpcPort);
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => {
    closed ??= Promise.all([hadoop.close(), grpc.close(settings.closeGraceMs)]).then(() => {
      metrics.release(registry.info);
    });
    return closed;
  };
  const failure = (flag: string, port: number) => async (cause: unknown) => {
    await close();
    const what = `cannot listen on ${formatAddress({ host, port })} for Ozone's clients`;
    const message = `${what} (${messageOf(cause)}): choose another port with ${flag}`;
    throw notYetUsable(message, cause);
  };
  const rpcPort = await hadoop
    .listen(host, options.rpcPort)
    .catch(failure('--ozone-port', options.rpcPort));
  await grpc.listen().catch(failure('--ozone-grpc-port', options.grpcPort));
  return { rpcPort, grpcPort: grpc.address.port, close };
}

/** Nothing identifies a call over gRPC, so a write that the client repeats can run twice. */
function createGrpcServer(options: HadoopServerOptions, host: string, port: number): RpcServer {
  const { submit, settings, runtime, logger } = options;
  const server = new GrpcTransport({ runtime, logger }).createServer({
    host,
    port,
    tls: undefined,
    limits: {
      ...CONTROL_LIMITS,
      maxInboundMessageBytes: settings.maxRequestBytes,
      maxOutboundMessageBytes: MAX_RESPONSE_BYTES,
    },
    connectionsMax: settings.maxConnections,
    inboundMemoryBytes: settings.maxBufferedBytes,
  });
  const serve = async (call: ServerCall): Promise<void> => {
    const requester = { isGone: false };
    call.onCancel(() => {
      requester.isGone = true;
    });
    const result = await submit(call.request, { requester, address: call.peer.remoteAddress });
    if (result instanceof Uint8Array) return call.reply(result);
    const message = `${result.className}: ${result.message}`;
    call.fail({ code: StatusCode.INTERNAL, message, metadata: {} });
  };
  server.addService({ unary: { [GRPC_PATH]: (call) => void serve(call) } });
  return server;
}
