/** Parses one HTTP/1.1 reply, with a Content-Length or in chunks. */
export class ReplyParser {
  head = '';
  status = 0;
  readonly #onBody: (chunk: Buffer) => void;
  #state: 'head' | 'body' | 'size' | 'chunk' | 'chunkEnd' | 'trailer' | 'done' = 'head';
  #line = '';
  #remaining = 0;

  constructor(onBody: (chunk: Buffer) => void) {
    this.#onBody = onBody;
  }

  /** Returns whether the reply is complete. */
  take(bytes: Buffer): boolean {
    for (let at = 0; at < bytes.length && this.#state !== 'done'; ) {
      if (this.#state === 'body' || this.#state === 'chunk') {
        const chunk = bytes.subarray(at, at + this.#remaining);
        at += chunk.length;
        this.#remaining -= chunk.length;
        this.#onBody(chunk);
        if (this.#remaining === 0) this.#state = this.#state === 'body' ? 'done' : 'chunkEnd';
      } else {
        // A head nearly always arrives whole.
        const whole = this.#state === 'head' ? bytes.indexOf('\r\n\r\n', at) : -1;
        const isFresh = whole >= 0 && this.#line === '';
        const end = (isFresh ? whole + 4 : bytes.indexOf(10, at) + 1) || bytes.length;
        this.#line += bytes.toString('latin1', at, end);
        at = end;
        if (this.#line.endsWith(this.#state === 'head' ? '\r\n\r\n' : '\n')) this.#endLine();
      }
    }
    return this.#state === 'done';
  }

  #endLine(): void {
    const line = this.#line;
    this.#line = '';
    if (this.#state === 'head') {
      this.head = line;
      this.status = Number(line.slice(9, 12));
      this.#remaining = Number(/\r\ncontent-length: *(\d+)/i.exec(line)?.[1] ?? 0);
      if (/\r\ntransfer-encoding: *chunked/i.test(line)) this.#state = 'size';
      else this.#state = this.#remaining > 0 ? 'body' : 'done';
    } else if (this.#state === 'size') {
      this.#remaining = Number.parseInt(line, 16);
      this.#state = this.#remaining > 0 ? 'chunk' : 'trailer';
    } else if (this.#state === 'chunkEnd') {
      this.#state = 'size';
    } else if (line === '\r\n') {
      this.#state = 'done';
    }
  }
}
