/** Shows the invariants what a datanode answers on its read port. */
import type { RpcTransport, ServerStream, StreamListener } from 'kontiki';
import { decodeRequest } from '#src/proto/datanode-request.js';
import { decodeResponse } from '#src/proto/datanode-response.js';
import { type DatanodeRequest, READ_SERVICE_PATH } from '#src/proto/datanode-types.js';
import type { Run } from '../run.js';
import type { Machine } from './machine.js';

type Handler = (stream: ServerStream) => StreamListener;

/** A copy of the data with one bit flipped. The place depends on the bytes alone. */
function withFlippedBit(data: Uint8Array): Uint8Array {
  const copy = Buffer.from(data);
  const position = copy.readUInt8(0) % 2 === 0 ? copy.length - 1 : copy.length >> 1;
  copy.writeUInt8(copy.readUInt8(position) ^ 1, position);
  return copy;
}

function watched(run: Run, machine: Machine, handler: Handler): Handler {
  return (stream) => {
    /** By trace id. A stream with only one request has the empty one. */
    const requests = new Map<string, [request: DatanodeRequest, askedMs: number]>();
    const [peer] = stream.peer.remoteAddress.split(':');
    const isToClient = run.machines.every(({ host }) => host !== peer);
    const send = stream.send.bind(stream);
    stream.send = (message) => {
      const parts = message instanceof Uint8Array ? [message] : [...message];
      const response = decodeResponse(Buffer.concat(parts));
      const [request, askedMs = 0] = requests.get(response.traceId ?? '') ?? [];
      if (request === undefined) throw new Error(`${machine.host} answers no request`);
      if (request.traceId !== '') requests.delete(request.traceId);
      run.emit((observer) => observer.onServed?.(machine, request, response, askedMs));
      const [head, data] = parts;
      if (!isToClient || !machine.corruptsReplies || !head || !data?.length) return send(message);
      run.reach('read corrupted in transit');
      return send([head, withFlippedBit(data)]);
    };
    const listener = handler(stream);
    const onMessage = listener.onMessage.bind(listener);
    listener.onMessage = (message) => {
      const request = decodeRequest(message);
      requests.set(request.traceId, [request, run.nowMs]);
      onMessage(message);
    };
    return listener;
  };
}

export function withWatchedReads(
  run: Run,
  machine: Machine,
  transport: RpcTransport,
): RpcTransport {
  return {
    ...transport,
    createServer(options) {
      const server = transport.createServer(options);
      const addService = server.addService.bind(server);
      server.addService = (service) => {
        const handler = service.streams?.[READ_SERVICE_PATH];
        if (handler === undefined) return addService(service);
        const streams = { ...service.streams, [READ_SERVICE_PATH]: watched(run, machine, handler) };
        return addService({ ...service, streams });
      };
      return server;
    },
  };
}
