import { connect, createServer, type Server, type Socket } from 'node:net';
import type { RaftPeerId } from '#src/protocol/ids.js';
import { processOfConnection } from './connections.js';

/** What happens to the bytes of a connection on their way. */
export interface LinkFault {
  /** Who connected; undefined: anybody, clients too. */
  readonly from?: RaftPeerId;
  /** Whom to; undefined: any server. */
  readonly to?: RaftPeerId;
  /** Nothing arrives in these directions, as if the network had swallowed it. */
  readonly drops?: 'requests' | 'replies' | 'both';
  readonly delayMs?: number;
}

interface Link {
  readonly from: RaftPeerId | undefined;
  readonly to: RaftPeerId;
  readonly sockets: readonly [incoming: Socket, outgoing: Socket];
}

/** TCP proxies before the servers of a cluster, which delay, swallow and cut. */
export class FaultyNetwork {
  readonly #servers: Server[] = [];
  readonly #links = new Set<Link>();
  readonly #faults = new Set<LinkFault>();
  readonly #processId: (id: RaftPeerId) => number | undefined;
  readonly #ids: RaftPeerId[] = [];

  /** `processId` tells the present process of a server: connections are known by it. */
  constructor(processId: (id: RaftPeerId) => number | undefined) {
    this.#processId = processId;
  }

  /** Opens the way to a server that listens at `port`; returns the port to reach it at. */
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

  /** Disturbs present and later connections until the function that it returns is called. */
  disturb(fault: LinkFault): () => void {
    this.#faults.add(fault);
    return () => {
      if (!this.#faults.delete(fault)) return;
      // A connection that has lost bytes is of no use: nothing comes after a gap.
      if (fault.drops !== undefined) this.reset(fault);
    };
  }

  /** Ends connections at once, by a reset. */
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
      // Bytes never overtake others.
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
