import type { Writable } from 'node:stream';
import type { BusboyConstructor } from '@fastify/busboy';
import type { Runtime, Timers } from 'kontiki';
import { messageOf } from '../../model/errors.js';
import { invalidArgument, S3Error } from '../errors.js';
import type { BodySource } from './payload.js';

export interface FormOptions {
  readonly contentType: string;
  /** The most bytes before the file. */
  readonly maxBytes: number;
  /** How long they may take in all: until they are there, the sender is not authenticated. */
  readonly timeoutMs: number;
  readonly runtime: Runtime;
}

let busboy: Promise<{ Busboy: BusboyConstructor }> | undefined;

/** Few stores ever get a form, so the first one loads the parser. The simulator does it earlier. */
export function loadBusboy(): Promise<{ Busboy: BusboyConstructor }> {
  busboy ??= import('@fastify/busboy');
  return busboy;
}

function malformed(cause: unknown): S3Error {
  const message = `The body is not valid multipart/form-data: ${messageOf(cause)}.`;
  return new S3Error('MalformedPOSTRequest', message, { cause });
}

export function fieldsTooLarge(maxBytes: number): S3Error {
  const message = `The fields before the file may have at most ${maxBytes} bytes.`;
  return new S3Error('MaxPostPreDataLengthExceededError', message);
}

/** A `multipart/form-data` upload. It reads its source only when it is asked for more. */
export class Form {
  /** The fields before the file, by lower-case name. Repeats are joined by commas. */
  readonly fields = new Map<string, string>();
  fileName = '';
  readonly #source: BodySource;
  readonly #parser: Writable;
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #chunks: Buffer[] = [];
  #state: 'fields' | 'file' | 'complete' = 'fields';
  #failure: S3Error | undefined;

  /** Reads up to the start of the file. */
  static async open(source: BodySource, options: FormOptions): Promise<Form> {
    const { Busboy } = await loadBusboy();
    let parser: Writable;
    try {
      parser = new Busboy({
        headers: { 'content-type': options.contentType },
        // Some clients give every field a file name.
        isPartAFile: (name) => name?.toLowerCase() === 'file',
      });
    } catch (error) {
      throw malformed(error);
    }
    const form = new Form(source, parser, options.runtime.timers);
    await form.#readFields(options);
    return form;
  }

  private constructor(source: BodySource, parser: Writable, timers: Pick<Timers, 'defer'>) {
    this.#source = source;
    this.#parser = parser;
    this.#timers = timers;
    const fail = (error: unknown): void => {
      if (this.#state !== 'complete') this.#failure ??= malformed(error);
    };
    parser.on('error', fail);
    parser.on('field', (name: string | undefined, value: string) => {
      if (this.#state !== 'fields' || name === undefined) return;
      const earlier = this.fields.get(name.toLowerCase());
      if (earlier !== undefined && name.toLowerCase() === 'key') {
        this.#failure ??= invalidArgument('key', 'The form has two keys. Give one.');
      }
      this.fields.set(name.toLowerCase(), earlier === undefined ? value : `${earlier},${value}`);
    });
    parser.on('file', (_name: string, file: NodeJS.ReadableStream, fileName = '') => {
      file.on('error', fail).resume();
      if (this.#state !== 'fields') return;
      this.#state = 'file';
      this.fileName = fileName;
      file.on('data', (chunk: Buffer) => this.#chunks.push(chunk));
      file.on('end', () => {
        this.#state = 'complete';
      });
    });
  }

  /** The next bytes of the file, or undefined at its end. What follows the file is ignored. */
  async read(): Promise<Buffer | undefined> {
    while (this.#chunks.length === 0 && this.#state !== 'complete') {
      await this.#parse(await this.#source.read());
    }
    const chunks = this.#chunks.splice(0);
    return chunks.length > 1 ? Buffer.concat(chunks) : chunks[0];
  }

  async #readFields({ maxBytes, timeoutMs, runtime: { clock } }: FormOptions): Promise<void> {
    const deadlineMs = clock.nowMs() + timeoutMs;
    for (let size = 0; this.#state === 'fields'; ) {
      if (clock.nowMs() > deadlineMs) {
        throw new S3Error('RequestTimeout', 'The fields of the form took too long. Try again.');
      }
      const bytes = await this.#source.read();
      const head = bytes?.subarray(0, maxBytes - size);
      await this.#parse(head);
      size += head?.length ?? 0;
      if (this.#state === 'fields' && size >= maxBytes) throw fieldsTooLarge(maxBytes);
      if (bytes !== undefined && head !== undefined && head.length < bytes.length) {
        await this.#parse(bytes.subarray(head.length));
      }
    }
  }

  async #parse(bytes: Buffer | undefined): Promise<void> {
    if (bytes === undefined) this.#parser.end();
    else this.#parser.write(bytes);
    // Nothing pauses the parser, so all its events come before the event loop goes on.
    await new Promise<void>((resolve) => this.#timers.defer(resolve));
    if (this.#failure !== undefined) throw this.#failure;
    if (bytes !== undefined || this.#state === 'complete') return;
    if (this.#state === 'file') throw malformed('the file has no end');
    throw invalidArgument('file', 'The form needs a field named file.');
  }
}
