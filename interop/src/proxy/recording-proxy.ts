import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, Socket } from 'node:net';
import { ConnectionDecoder, type Recording } from './connection-decoder.js';
import { type ConnectionEvent, type Exchange, messagesOf, type Side } from './exchange.js';

/**
 * A proxy that records the traffic of servers and forwards it unchanged. A request is recorded
 * before the server sees it, and a reply before the client does.
 */
export class RecordingProxy implements Recording {
  readonly exchanges: Exchange[] = [];
  readonly connectionEvents: ConnectionEvent[] = [];
  /** Decoding failures; the bytes were forwarded anyway. */
  readonly failures: string[] = [];
  /** The current phase of the test. */
  phase = '';
  readonly #listeners: Server[] = [];
  readonly #sockets = new Set<Socket>();
  #connections = 0;
  #losesAnswer = false;

  /** Proxies the server at this port, and returns the port to call instead. */
  async listenFor(server: string, port: number): Promise<number> {
    const listener = createServer({ noDelay: true }, (client) => this.#join(client, server, port));
    this.#listeners.push(listener);
    listener.listen(0, '127.0.0.1');
    await once(listener, 'listening');
    return (listener.address() as AddressInfo).port;
  }

  /** Breaks the connection that carries the next server reply, instead of forwarding the reply. */
  loseNextAnswer(): void {
    this.#losesAnswer = true;
  }

  opened(exchange: Exchange): void {
    this.exchanges.push(exchange);
  }

  connectionEvent(event: ConnectionEvent): void {
    this.connectionEvents.push(event);
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await Promise.all(
      this.#listeners.map((listener) => new Promise((resolve) => listener.close(resolve))),
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #join(client: Socket, id: string, port: number): void {
    const server = new Socket();
    server.setNoDelay(true);
    server.connect(port, '127.0.0.1');
    const number = this.#connections++;
    const decoder = new ConnectionDecoder(this, number, id);
    this.#pipe(client, server, (chunk) => this.#decode(decoder, 'client', chunk, id, number));
    this.#pipe(server, client, (chunk) => {
      const before = this.#answersOn(number);
      this.#decode(decoder, 'server', chunk, id, number);
      if (!this.#losesAnswer || this.#answersOn(number) === before) return;
      this.#losesAnswer = false;
      client.destroy();
      server.destroy();
    });
  }

  #answersOn(connection: number): number {
    if (!this.#losesAnswer) return 0;
    const own = this.exchanges.filter((exchange) => exchange.connection === connection);
    return own.reduce((sum, exchange) => sum + messagesOf(exchange, 'server').length, 0);
  }

  #decode(
    decoder: ConnectionDecoder,
    side: Side,
    chunk: Buffer,
    server: string,
    connection: number,
  ): void {
    try {
      decoder.push(side, chunk);
    } catch (error) {
      this.failures.push(`connection ${connection} to ${server}, ${side}: ${String(error)}`);
    }
  }

  #pipe(from: Socket, to: Socket, seen: (chunk: Buffer) => void): void {
    this.#sockets.add(from);
    from.on('data', (chunk: Buffer) => {
      seen(chunk);
      if (!to.destroyed && !to.write(chunk)) {
        from.pause();
        to.once('drain', () => from.resume());
      }
    });
    from.on('end', () => to.end());
    // On a refused or reset connection, close the other side too.
    from.on('error', () => to.destroy());
    from.on('close', () => {
      this.#sockets.delete(from);
      to.destroySoon();
    });
  }
}
