/** The two ways to the store: its own client, and the S3 gateway of a node. */
import { isStoreError } from '#src/model/errors.js';
import { HttpClient, texts } from '#src/s3/test/http-client.test-support.js';
import type { Run } from '../run.js';
import { ACCESS_KEY, CALL_TIMEOUT_MS } from '../settings.js';
import { type HttpResponse, sendHttp } from '../world/gateway.js';
import type { Machine } from '../world/machine.js';
import type { Client } from './client.js';

/** A name is `BUCKET/KEY`. To get or delete a version, it ends with `?versionId=ID`. */
export interface Endpoint {
  readonly name: string;
  get(name: string): Promise<Buffer | undefined>;
  /** Resolves to false if the key must be absent, and is not. */
  put(name: string, bytes: Buffer, mustBeAbsent?: boolean): Promise<boolean>;
  /** Resolves to the id of the new version. */
  putVersion(name: string, bytes: Buffer): Promise<string>;
  putParts(name: string, parts: readonly Buffer[]): Promise<void>;
  delete(name: string): Promise<void>;
  /** The names of a bucket's objects. */
  list(bucket: string): Promise<string[]>;
}

export function split(name: string): [bucket: string, key: string] {
  const slash = name.indexOf('/');
  return [name.slice(0, slash), name.slice(slash + 1).replace(/\?.*/, '')];
}

const versionOf = (name: string) => ({ versionId: name.split('?versionId=')[1] });

export function storeEndpoint({ store, process }: Client): Endpoint {
  return {
    name: process.host,
    get: (name) =>
      store.getBytes(...split(name), versionOf(name)).catch((error) => {
        if (isStoreError(error, 'NoSuchKey', 'NoSuchVersion')) return undefined;
        throw error;
      }),
    async put(name, bytes, mustBeAbsent) {
      try {
        await store.put(...split(name), bytes, mustBeAbsent ? { ifNoneMatch: '*' } : {});
        return true;
      } catch (error) {
        if (isStoreError(error, 'PreconditionFailed')) return false;
        throw error;
      }
    },
    putVersion: async (name, bytes) => (await store.put(...split(name), bytes)).versionId,
    async putParts(name, parts) {
      const upload = await store.createMultipartUpload(...split(name));
      await Promise.all(parts.map((part, n) => upload.putPart(n + 1, part)));
      await upload.complete();
    },
    delete: async (name) => void (await store.delete(...split(name), versionOf(name))),
    async list(bucket) {
      const names: string[] = [];
      for await (const { key } of store.list(bucket)) names.push(`${bucket}/${key}`);
      return names;
    },
  };
}

type Key = typeof ACCESS_KEY & { readonly token?: string };

export class S3Endpoint implements Endpoint {
  readonly name: string;
  readonly #run: Run;
  readonly #client: Client;
  readonly #server: Machine;
  readonly #signer: HttpClient;

  constructor(run: Run, client: Client, server: Machine, { id, secret, token }: Key = ACCESS_KEY) {
    this.name = `${client.process.host} at ${server.host}`;
    this.#run = run;
    this.#client = client;
    this.#server = server;
    this.#signer = new HttpClient(9878, {
      accessKeyId: id,
      secretAccessKey: secret,
      sessionToken: token,
    });
  }

  withKey(key: Key): S3Endpoint {
    return new S3Endpoint(this.#run, this.#client, this.#server, key);
  }

  /** False if it is refused with the expected code. */
  async putUnless(name: string, body: Buffer, expected: string): Promise<boolean> {
    return (await this.#send('PUT', name, { body, expected })).status === 200;
  }

  async get(name: string): Promise<Buffer | undefined> {
    const expected = name.includes('?versionId=') ? 'NoSuchVersion' : 'NoSuchKey';
    const { status, body } = await this.#send('GET', name, { expected });
    return status === 404 ? undefined : body;
  }

  async put(name: string, body: Buffer, mustBeAbsent = false): Promise<boolean> {
    const headers = mustBeAbsent ? { 'if-none-match': '*' } : {};
    const options = { body, headers, expected: 'PreconditionFailed' };
    return (await this.#send('PUT', name, options)).status === 200;
  }

  async putVersion(name: string, body: Buffer): Promise<string> {
    return `${(await this.#send('PUT', name, { body })).headers.get('x-amz-version-id')}`;
  }

  async putParts(name: string, parts: readonly Buffer[]): Promise<void> {
    const [id] = texts(`${(await this.#send('POST', `${name}?uploads`)).body}`, 'UploadId');
    const upload = `${name}?uploadId=${encodeURIComponent(id ?? '')}`;
    const listed = await Promise.all(
      parts.map(async (body, n) => {
        const { headers } = await this.#send('PUT', `${upload}&partNumber=${n + 1}`, { body });
        return `<Part><PartNumber>${n + 1}</PartNumber><ETag>${headers.get('etag')}</ETag></Part>`;
      }),
    );
    const xml = `<CompleteMultipartUpload>${listed.join('')}</CompleteMultipartUpload>`;
    await this.#send('POST', upload, { body: Buffer.from(xml) });
  }

  async copy(from: string, to: string): Promise<void> {
    await this.#send('PUT', to, { headers: { 'x-amz-copy-source': `/${from}` } });
  }

  async delete(name: string): Promise<void> {
    await this.#send('DELETE', name);
  }

  /** Resolves to the status, which is 501 for a folder. */
  async forceDelete(name: string): Promise<number> {
    const options = { headers: { 'x-minio-force-delete': 'true' }, expected: 'NotImplemented' };
    return (await this.#send('DELETE', name, options)).status;
  }

  async list(bucket: string): Promise<string[]> {
    const { body } = await this.#send('GET', `${bucket}?list-type=2`);
    return texts(`${body}`, 'Key').map((key) => `${bucket}/${key}`);
  }

  /** Rejects for any error but the expected one, also for one in the body of a 200. */
  async #send(
    method: string,
    target: string,
    options: { body?: Buffer; headers?: Record<string, string>; expected?: string } = {},
  ): Promise<HttpResponse> {
    const { process: client } = this.#client;
    const { body = Buffer.alloc(0), expected } = options;
    const url = `/${target}`;
    const { headers } = this.#signer.sign(method, url, {
      ...options,
      timeMs: client.clock.wallTimeMs(),
    });
    const route = { client, server: this.#server, timeoutMs: CALL_TIMEOUT_MS };
    const response = await sendHttp(this.#run, route, { method, url, headers, body });
    const isObject = method === 'GET' && response.status === 200;
    const [code] = isObject ? [] : texts(`${response.body}`, 'Code');
    if (code === undefined ? response.status < 300 : code === expected) return response;
    throw new Error(`${response.status} ${code}: ${texts(`${response.body}`, 'Message')}`);
  }
}
