import { Content } from './content.js';
import { type Loop, runLoop, type Timing } from './loop.js';
import { S3Connection, type S3Endpoint } from './s3-connection.js';

export const OBJECT_BYTES = 4096;
export const PART_BYTES = 16 << 20;
export const PARTS_IN_FLIGHT = 4;
export const BUCKET = 'bench';

/** Consecutive indices are far apart in the order of keys, as the names of real objects are. */
export function keyOf(prefix: string, index: number): string {
  return `${prefix}/${(Math.imul(index, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0')}`;
}

function elementOf(name: string, xml: string): string | undefined {
  const at = xml.indexOf(`<${name}>`);
  return at < 0 ? undefined : xml.slice(at + name.length + 2, xml.indexOf('<', at + 1));
}

/** The S3 workloads, the same for every system. Reads verify every byte. */
export class S3Load {
  readonly #endpoint: S3Endpoint;
  readonly #content = new Content();
  #kept: S3Connection[] | undefined;
  /** The number of GETs so far, by prefix. */
  readonly #gets = new Map<string, number>();

  constructor(endpoint: S3Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Whether each workload uses the connections of the one before, as an SDK's pool does. */
  keepConnections(isKeeping: boolean): void {
    for (const connection of this.#kept ?? []) connection?.[Symbol.dispose]();
    this.#kept = isKeeping ? [] : undefined;
  }

  async createBucket(): Promise<void> {
    using connection = new S3Connection(this.#endpoint);
    await connection.send({ method: 'PUT', path: `/${BUCKET}` });
  }

  put(prefix: string, loop: Loop, size = OBJECT_BYTES): Promise<Timing> {
    return this.#run(loop, (connection, index) => {
      const body = this.#content.slice(index, 0, size);
      return connection.send({ method: 'PUT', path: `/${BUCKET}/${keyOf(prefix, index)}`, body });
    });
  }

  /**
   * Goes round the first `keys` objects that `put` has written. A call continues where the last one
   * has stopped, so that short turns do not repeat the few keys that a server has just cached.
   */
  get(
    prefix: string,
    keys: number,
    loop: Loop,
    onHead?: (head: string) => void,
    size = OBJECT_BYTES,
  ): Promise<Timing> {
    return this.#run(loop, async (connection) => {
      const turn = this.#gets.get(prefix) ?? 0;
      this.#gets.set(prefix, turn + 1);
      const path = `/${BUCKET}/${keyOf(prefix, turn % keys)}`;
      const verifier = this.#content.verifier(turn % keys, 0, size);
      const { head } = await connection.send({ method: 'GET', path, onData: verifier.take });
      verifier.finish();
      onHead?.(head);
    });
  }

  /** Each task lists a whole prefix, in pages of 1,000, and must find `keys` keys. */
  list(prefix: string, keys: number, loop: Loop): Promise<Timing> {
    return this.#run(loop, async (connection) => {
      let listed = 0;
      let token: string | undefined;
      do {
        const query = { prefix: `${prefix}/`, ...(token && { 'continuation-token': token }) };
        const page = await this.#page(connection, query);
        listed += page.keys;
        token = page.token;
      } while (token !== undefined);
      if (listed !== keys) throw new Error(`the listing has ${listed} keys, not ${keys}`);
    });
  }

  /** One request, of any size. `get` reads it as the only key of `prefix`. */
  putStream(prefix: string, length: number): Promise<Timing> {
    const stream = { length, chunks: this.#content.chunks(0, length) };
    return this.#run({ inFlight: 1, count: 1 }, (connection) =>
      connection.send({ method: 'PUT', path: `/${BUCKET}/${keyOf(prefix, 0)}`, stream }),
    );
  }

  /** The time includes the upload's creation and completion. */
  async putMultipart(key: string, size: number, isEncrypted = false): Promise<Timing> {
    const path = `/${BUCKET}/${key}`;
    const started = performance.now();
    using control = new S3Connection(this.#endpoint);
    const created = await control.send({
      method: 'POST',
      path,
      query: { uploads: '' },
      isEncrypted,
    });
    const uploadId = elementOf('UploadId', created.text) ?? '';
    const parts: string[] = [];
    const loop = { inFlight: PARTS_IN_FLIGHT, count: Math.ceil(size / PART_BYTES) };
    const { taskSeconds } = await this.#run(loop, async (connection, index) => {
      const start = index * PART_BYTES;
      const body = this.#content.slice(0, start, Math.min(PART_BYTES, size - start));
      const query = { uploadId, partNumber: String(index + 1) };
      const { head } = await connection.send({ method: 'PUT', path, query, body });
      const etag = /\r\netag: *(\S+)/i.exec(head)?.[1];
      parts[index] = `<Part><PartNumber>${index + 1}</PartNumber><ETag>${etag}</ETag></Part>`;
    });
    const body = Buffer.from(
      `<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`,
    );
    using last = new S3Connection(this.#endpoint);
    const { text } = await last.send({ method: 'POST', path, query: { uploadId }, body });
    if (text.includes('<Error>')) throw new Error(`the upload was not completed: ${text}`);
    return { seconds: (performance.now() - started) / 1000, taskSeconds };
  }

  /** Goes round the parts of what `putMultipart` has written. */
  async getRanges(key: string, size: number, loop: Loop): Promise<Timing & { bytes: number }> {
    let bytes = 0;
    const timing = await this.#run(loop, async (connection, turn) => {
      const start = (turn % Math.ceil(size / PART_BYTES)) * PART_BYTES;
      const range = [start, Math.min(size, start + PART_BYTES)] as const;
      const { take, finish } = this.#content.verifier(0, ...range);
      await connection.send({ method: 'GET', path: `/${BUCKET}/${key}`, range, onData: take });
      finish();
      bytes += range[1] - start;
    });
    return { ...timing, bytes };
  }

  async #page(
    connection: S3Connection,
    own: Readonly<Record<string, string>>,
  ): Promise<{ keys: number; token: string | undefined }> {
    const query = { 'list-type': '2', 'max-keys': '1000', ...own };
    const { text } = await connection.send({ method: 'GET', path: `/${BUCKET}`, query });
    let keys = 0;
    for (let at = text.indexOf('<Key>'); at >= 0; at = text.indexOf('<Key>', at + 5)) keys++;
    const isTruncated = elementOf('IsTruncated', text) === 'true';
    return { keys, token: isTruncated ? elementOf('NextContinuationToken', text) : undefined };
  }

  async #run(
    loop: Loop,
    task: (connection: S3Connection, index: number) => Promise<unknown>,
  ): Promise<Timing> {
    const connections = this.#kept ?? [];
    try {
      return await runLoop(loop, (index, lane) => {
        connections[lane] ??= new S3Connection(this.#endpoint);
        return task(connections[lane], index);
      });
    } finally {
      if (connections !== this.#kept) for (const one of connections) one?.[Symbol.dispose]();
    }
  }
}
