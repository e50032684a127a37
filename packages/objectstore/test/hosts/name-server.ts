import { createSocket } from 'node:dgram';
import { once } from 'node:events';

const HEADER_BYTES = 12;
const TYPE_A = 1;
/** An authoritative reply, without and with the error "no such name". */
const FLAGS = { found: 0x8580, unknown: 0x8583 };
/** The name of the question, type A, class IN, a lifetime of 30 s, and four bytes. */
const RECORD_HEAD = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 30, 0, 4];

/** The only name server of a bed's hosts. */
export class NameServer {
  /** It then replies to nothing. */
  isSilent = false;
  readonly #addresses = new Map<string, string>();
  readonly #socket = createSocket('udp4');

  async listen(ip: string): Promise<void> {
    this.#socket.on('message', (query, { address, port }) => {
      if (!this.isSilent) this.#socket.send(this.#replyTo(query), port, address);
    });
    await once(this.#socket.bind(53, ip), 'listening');
  }

  /** The name keeps its former address for `lagMs`. */
  publish(name: string, ip: string, lagMs = 0): void {
    if (lagMs === 0) this.#addresses.set(name, ip);
    else setTimeout(() => this.#addresses.set(name, ip), lagMs);
  }

  #replyTo(query: Buffer): Buffer {
    const labels: string[] = [];
    let at = HEADER_BYTES;
    for (let length = query.readUInt8(at++); length > 0; length = query.readUInt8(at++)) {
      labels.push(query.toString('latin1', at, at + length));
      at += length;
    }
    const ip = this.#addresses.get(labels.join('.'));
    const bytes = query.readUInt16BE(at) === TYPE_A ? ip?.split('.').map(Number) : undefined;
    const record = Buffer.from(bytes === undefined ? [] : [...RECORD_HEAD, ...bytes]);
    const reply = Buffer.concat([query.subarray(0, at + 4), record]).fill(0, 6, HEADER_BYTES);
    reply.writeUInt16BE(ip === undefined ? FLAGS.unknown : FLAGS.found, 2);
    reply.writeUInt16BE(bytes === undefined ? 0 : 1, 6);
    return reply;
  }
}
