import { createHash } from 'node:crypto';
import { type Request, seedOf } from './messages.js';
import type { CommandContext } from './types.js';

/**
 * The context of one command. Draw number `n` is SHA-256 of the entry's seed and `n` in decimal
 * digits. That must never change, because logs are replayed by later releases.
 */
export class LoggedContext implements CommandContext {
  readonly now: number;
  readonly index: number;
  readonly #entry: Request;
  #drawCount = 0;

  constructor(entry: Request, now: number, index: number) {
    this.#entry = entry;
    this.now = now;
    this.index = index;
  }

  readonly random = (): number => this.#draw().readUIntBE(0, 6) / 2 ** 48;

  readonly uuid = (): string => {
    const bytes = this.#draw();
    bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x40;
    bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
    return bytes.toString('hex', 0, 16).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  };

  #draw(): Buffer {
    return createHash('sha256')
      .update(seedOf(this.#entry))
      .update(`${this.#drawCount++}`)
      .digest();
  }
}
