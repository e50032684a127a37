/** The transport without Raft: one gRPC stream with mutual TLS, one way, to another process. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { GrpcTransport, type TlsOptions } from 'kontiki';
import { OK_STATUS, type RpcChannel, type TransportLimits } from 'kontiki/internal';
import { createCertificateAuthority } from 'kontiki/testing';
import { nextMessage } from '../child.js';
import type { MicroMeasurement } from './measurement.js';

const LIMITS: TransportLimits = {
  maxInboundMessageBytes: 67_108_864,
  maxOutboundMessageBytes: 67_108_864,
  flowControlWindowBytes: 4_194_304,
  sendBufferBytes: 4_194_304,
  maxHeaderListBytes: 65_536,
  keepaliveTimeMs: 0,
  keepaliveTimeoutMs: 20_000,
  reconnectBackoffMinMs: 100,
  reconnectBackoffMaxMs: 5_000,
  connectTimeoutMs: 10_000,
};

const SINK = '/bench.Transport/sink';

/** Measures small and large messages. */
export async function measureFraming(durationMs: number): Promise<MicroMeasurement[]> {
  const results: MicroMeasurement[] = [];
  for (const bytes of [128, 1 << 20]) {
    const value = await messageRate(bytes, durationMs);
    results.push({ name: `framing-${bytes}`, unit: 'messages/s', value });
  }
  return results;
}

async function messageRate(messageBytes: number, durationMs: number): Promise<number> {
  const tls = makeTls();
  const child = fork(fileURLToPath(import.meta.url), [], { stdio: 'inherit' });
  const exited = once(child, 'exit');
  child.send({ tls });
  const port = (await nextMessage(child)) as number;
  const channel = new GrpcTransport().createChannel(`127.0.0.1:${port}`, {
    tls,
    limits: LIMITS,
  });
  try {
    await pump(channel, messageBytes, durationMs / 4);
    const { messages, seconds } = await pump(channel, messageBytes, durationMs);
    return messages / seconds;
  } finally {
    await new Promise<void>((resolve) => channel.close(0, resolve));
    child.send('stop');
    await exited;
  }
}

/** Sends messages for `durationMs`, then waits until the server has counted them all. */
function pump(channel: RpcChannel, messageBytes: number, durationMs: number) {
  const message = new Uint8Array(messageBytes).fill(0x61);
  return new Promise<{ messages: number; seconds: number }>((resolve, reject) => {
    const start = performance.now();
    let messages = 0;
    let counted = 0;
    const burst = () => {
      for (;;) {
        if (performance.now() - start >= durationMs) {
          stream.halfClose();
          return;
        }
        // The clock is read once in a while only: it costs as much as a small message.
        for (let i = 0; i < 32; i++) {
          messages++;
          if (!stream.send(message)) return;
        }
      }
    };
    const stream = channel.openStream(SINK, {
      onMessage: (reply) => {
        counted = new DataView(reply.buffer, reply.byteOffset).getFloat64(0);
      },
      onDrain: burst,
      onEnd: (status) => {
        const seconds = (performance.now() - start) / 1_000;
        if (status.code === 0 && counted === messages) resolve({ messages, seconds });
        else reject(new Error(`${counted} of ${messages} arrived: ${status.message}`));
      },
    });
    burst();
  });
}

function float64(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setFloat64(0, value);
  return bytes;
}

function makeTls(): TlsOptions {
  const ca = createCertificateAuthority('kontiki bench');
  const issued = ca.issue({ commonName: 'bench', ipAddresses: ['127.0.0.1'] });
  return {
    trustCertificates: ca.certificatePem,
    certificateChain: issued.certificatePem,
    privateKey: issued.keyPem,
    mutual: true,
  };
}

/** The other process: counts what arrives. */
async function serve(): Promise<void> {
  const [{ tls }] = (await once(process, 'message')) as [{ tls?: TlsOptions }];
  const server = new GrpcTransport().createServer({
    host: '127.0.0.1',
    port: 0,
    tls,
    limits: LIMITS,
  });
  server.addService({
    unary: {},
    streams: {
      [SINK]: (stream) => {
        let count = 0;
        return {
          onMessage: () => {
            count++;
          },
          onHalfClose: () => {
            stream.send(float64(count));
            stream.end(OK_STATUS);
          },
          onEnd: () => undefined,
        };
      },
    },
  });
  await server.listen();
  // This also fires if the parent is killed.
  process.once('disconnect', () => void server.close(0));
  process.on('message', (message) => {
    if (message === 'stop') process.disconnect?.();
  });
  process.send?.(server.address.port);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await serve();
