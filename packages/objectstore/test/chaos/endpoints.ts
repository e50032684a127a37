/** The two ways into the store, behind one interface. */
import { Readable } from 'node:stream';
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { type Credentials, isStoreError, type ObjectStore } from 'kontiki-objectstore';
import { BUCKET, WAIT_MS } from './settings.js';

export interface Condition {
  readonly ifMatch?: string;
  readonly ifNoneMatch?: string;
}

export interface Endpoint {
  readonly name: string;
  /** The index of the node that it needs, if it is a gateway. */
  readonly node: number | undefined;
  get(key: string): Promise<Buffer | undefined>;
  /** Resolves to the entity tag, or to undefined if the condition does not hold. */
  put(key: string, body: Buffer, condition?: Condition): Promise<string | undefined>;
  putParts(key: string, parts: readonly Buffer[]): Promise<void>;
  delete(key: string): Promise<void>;
}

/** The SDK would print errors that it also throws. */
const ignore = (): void => undefined;
const inTime = () => ({ signal: AbortSignal.timeout(WAIT_MS) });

export function clientEndpoint(name: string, store: ObjectStore): Endpoint {
  const unless = (reason: 'NoSuchKey' | 'PreconditionFailed') => (error: unknown) => {
    if (isStoreError(error, reason)) return undefined;
    throw error;
  };
  return {
    name,
    node: undefined,
    get: (key) => store.getBytes(BUCKET, key, inTime()).catch(unless('NoSuchKey')),
    put: (key, body, condition) =>
      store
        .put(BUCKET, key, body, { ...condition, ...inTime() })
        .then(({ etag }) => etag, unless('PreconditionFailed')),
    async putParts(key, parts) {
      const upload = await store.createMultipartUpload(BUCKET, key, inTime());
      await Promise.all(parts.map((part, index) => upload.putPart(index + 1, part, inTime())));
      await upload.complete(inTime());
    },
    delete: async (key) => void (await store.delete(BUCKET, key, inTime())),
  };
}

/** A node's S3 gateway, through the AWS SDK without retries. */
export class Gateway implements Endpoint {
  readonly name: string;
  readonly node: number;
  readonly #s3: S3Client;

  constructor(node: number, port: number, { id, secret }: Credentials, ip = '127.0.0.1') {
    this.name = `gateway ${node + 1}`;
    this.node = node;
    this.#s3 = new S3Client({
      endpoint: `http://${ip}:${port}`,
      region: 'us-east-1',
      forcePathStyle: true,
      credentials: { accessKeyId: id, secretAccessKey: secret },
      defaultsMode: 'legacy',
      maxAttempts: 1,
      logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    });
  }

  async get(Key: string): Promise<Buffer | undefined> {
    try {
      const { Body } = await this.#s3.send(new GetObjectCommand({ Bucket: BUCKET, Key }), bound());
      return Buffer.from((await Body?.transformToByteArray()) ?? []);
    } catch (error) {
      if ((error as Error).name === 'NoSuchKey') return undefined;
      throw error;
    }
  }

  async put(Key: string, Body: Buffer, condition: Condition = {}): Promise<string | undefined> {
    const conditions = {
      IfMatch: condition.ifMatch && `"${condition.ifMatch}"`,
      IfNoneMatch: condition.ifNoneMatch,
    };
    const command = new PutObjectCommand({ Bucket: BUCKET, Key, Body, ...conditions });
    try {
      return `${(await this.#s3.send(command, bound())).ETag}`.replaceAll('"', '');
    } catch (error) {
      if ((error as Error).name === 'PreconditionFailed') return undefined;
      throw error;
    }
  }

  async putParts(Key: string, parts: readonly Buffer[]): Promise<void> {
    const create = new CreateMultipartUploadCommand({ Bucket: BUCKET, Key });
    const { UploadId } = await this.#s3.send(create, bound());
    const upload = { Bucket: BUCKET, Key, UploadId };
    const Parts = await Promise.all(
      parts.map(async (Body, index) => {
        const PartNumber = index + 1;
        const command = new UploadPartCommand({ ...upload, PartNumber, Body });
        return { PartNumber, ETag: (await this.#s3.send(command, bound())).ETag };
      }),
    );
    const complete = new CompleteMultipartUploadCommand({ ...upload, MultipartUpload: { Parts } });
    await this.#s3.send(complete, bound());
  }

  async delete(Key: string): Promise<void> {
    await this.#s3.send(new DeleteObjectCommand({ Bucket: BUCKET, Key }), bound());
  }

  async head(Key: string): Promise<void> {
    await this.#s3.send(new HeadObjectCommand({ Bucket: BUCKET, Key }), bound());
  }

  async list(Prefix: string): Promise<void> {
    await this.#s3.send(new ListObjectsV2Command({ Bucket: BUCKET, Prefix }), bound());
  }

  /** Sends all of a body but its last byte, and drops the connection when `signal` aborts. */
  async putAllButOneByte(Key: string, body: Buffer, signal: AbortSignal): Promise<void> {
    const Body = new Readable({ read: () => undefined });
    Body.push(body.subarray(0, -1));
    const command = new PutObjectCommand({ Bucket: BUCKET, Key, Body, ContentLength: body.length });
    await this.#s3.send(command, { abortSignal: signal });
  }

  /** Multipart uploads that were interrupted stay until someone aborts them. */
  async abortUploads(): Promise<void> {
    const list = new ListMultipartUploadsCommand({ Bucket: BUCKET });
    for (const { Key, UploadId } of (await this.#s3.send(list, bound())).Uploads ?? []) {
      const abort = new AbortMultipartUploadCommand({ Bucket: BUCKET, Key, UploadId });
      await this.#s3.send(abort, bound());
    }
  }

  close(): void {
    this.#s3.destroy();
  }
}

const bound = () => ({ abortSignal: inTime().signal });
