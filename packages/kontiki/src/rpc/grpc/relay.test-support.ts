import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

/** A TCP relay whose connections can be counted, closed and blackholed. */
export async function startRelay(toPort: number) {
  const sockets: Socket[] = [];
  const pairs: Socket[][] = [];
  const server: Server = createServer((near) => {
    const far = connect(toPort, '127.0.0.1');
    sockets.push(near);
    pairs.push([near, far]);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.on('error', () => undefined);
      from.on('close', () => to.destroy());
      from.pipe(to);
    }
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    sockets,
    /** Silently drops everything sent over the current connections. */
    lose: () => {
      for (const socket of pairs.flat()) socket.unpipe().resume();
    },
    /** Keeps the current connections open but stops reading from them. */
    freeze: () => {
      for (const socket of pairs.flat()) socket.unpipe().pause();
    },
    port: (server.address() as { port: number }).port,
    close: () => {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}
