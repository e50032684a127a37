import { connect, createServer, type Server, type Socket } from 'node:net';
import type { RaftPeerId } from '#src/protocol/ids.js';
import { processOfConnection } from './connections.js';

/** A fault on the bytes of matching connections. */
export interface LinkFault {
  /** The connecting server; undefined matches any server or client. */
  readonly from?: RaftPeerId;
  /** The target server; undefined matches any. */
  readonly to?: RaftPeerId;
  /** The directions in which bytes are silently dropped. */
  readonly drops?: 'requests' | 'replies' | 'both';
  readonly delayMs?: number;
}

interface Link {
  readonly from: RaftPeerId | undefined;
  readonly to: RaftPeerId;
  readonly sockets: readonly [incoming: Socket, outgoing: Socket];
}

/**
 * TCP proxies in front of a cluster's servers, which delay and drop bytes and reset connections.
 */
export class FaultyNetwork {
  readonly #servers: Server[] = [];
  readonly #links = new Set<Link>();
  readonly #faults = new Set<LinkFault>();
  readonly #processId: (id: RaftPeerId) => number | undefined;
  readonly #ids: RaftPeerId[] = [];

  /** `processId` returns a server's current process id, which identifies its connections. */
  constructor(processId: (id: RaftPeerId) => number | undefined) {
    this.#processId = processId;
  }

  /** Opens a proxy for the server that listens on `port`, and returns the proxy's port. */
  async route(id: RaftPeerId, port: number): Promise<number> {
    const options = { allowHalfOpen: true };
    const server = createServer(options, (socket) => this.#accept(id, port, socket));
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(0, '127.0.0.1', resolve);
    });
    this.#ids.push(id);
    this.#servers.push(server);
    return (server.address() as { readonly port: number }).port;
  }

  /** Applies a fault to current and future connections until the returned function is called. */
  disturb(fault: LinkFault): () => void {
    this.#faults.add(fault);
    return () => {
      if (!this.#faults.delete(fault)) return;
      // A connection that has lost bytes is unusable, since TCP delivers nothing after a gap.
      if (fault.drops !== undefined) this.reset(fault);
    };
  }

  /** Resets connections immediately. */
  reset(which: Pick<LinkFault, 'from' | 'to'> = {}): void {
    for (const link of this.#links) {
      if (!concerns(which, link)) continue;
      for (const socket of link.sockets) socket.resetAndDestroy();
    }
  }

  close(): void {
    for (const server of this.#servers) server.close();
    this.reset();
  }

  #accept(to: RaftPeerId, port: number, incoming: Socket): void {
    const outgoing = connect({ port, host: '127.0.0.1', noDelay: true, allowHalfOpen: true });
    const pid = processOfConnection(incoming.remotePort ?? 0, this.#pids());
    const from = this.#ids.find((id) => pid !== undefined && this.#processId(id) === pid);
    const link: Link = { from, to, sockets: [incoming, outgoing] };
    this.#links.add(link);
    incoming.setNoDelay(true);
    this.#pipe(link, incoming, outgoing, 'requests');
    this.#pipe(link, outgoing, incoming, 'replies');
    for (const socket of link.sockets) {
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#links.delete(link);
        for (const other of link.sockets) other.destroy();
      });
    }
  }

  #pids(): number[] {
    return this.#ids.map((id) => this.#processId(id)).filter((pid) => pid !== undefined);
  }

  #pipe(link: Link, source: Socket, target: Socket, direction: 'requests' | 'replies'): void {
    let lastMs = 0;
    const write = (chunk: Buffer) => {
      if (target.destroyed || target.write(chunk)) return;
      source.pause();
      target.once('drain', () => source.resume());
    };
    source.on('data', (chunk) => {
      const faults = [...this.#faults].filter((fault) => concerns(fault, link));
      if (faults.some(({ drops }) => drops === direction || drops === 'both')) return;
      const delayMs = Math.max(0, ...faults.map((fault) => fault.delayMs ?? 0));
      // Bytes are never reordered.
      const atMs = Math.max(lastMs, performance.now() + delayMs);
      const isLate = delayMs > 0 || lastMs > performance.now();
      lastMs = isLate ? atMs : 0;
      if (isLate) setTimeout(write, Math.ceil(atMs - performance.now()), chunk);
      else write(chunk);
    });
    source.on('end', () => {
      if (lastMs <= performance.now()) target.end();
      else setTimeout(() => target.end(), Math.ceil(lastMs - performance.now()) + 1);
    });
  }
}

function concerns({ from, to }: Pick<LinkFault, 'from' | 'to'>, link: Link): boolean {
  return (from === undefined || from === link.from) && (to === undefined || to === link.to);
}
