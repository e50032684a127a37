/** PUT and GET with the AWS SDK for JavaScript, at its defaults: signed bodies with a CRC-32. */
import { Agent } from 'node:https';
import { GetObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { Content } from './content.js';
import { type Loop, runLoop, type Timing } from './loop.js';
import { REGION, type S3Endpoint } from './s3-connection.js';
import { BUCKET, keyOf } from './s3-load.js';

export class SdkLoad implements Disposable {
  readonly #client: S3Client;
  readonly #content = new Content();

  constructor({ port, id, secret, ca }: S3Endpoint) {
    process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
    this.#client = new S3Client({
      endpoint: `${ca === undefined ? 'http' : 'https'}://127.0.0.1:${port}`,
      ...(ca && { requestHandler: { httpsAgent: new Agent({ ca, keepAlive: true }) } }),
      region: REGION,
      forcePathStyle: true,
      credentials: { accessKeyId: id, secretAccessKey: secret },
    });
  }

  put(prefix: string, size: number, loop: Loop, isEncrypted = false): Promise<Timing> {
    const common = {
      Bucket: BUCKET,
      ...(isEncrypted && { ServerSideEncryption: 'AES256' as const }),
    };
    return runLoop(loop, (index) => {
      const object = { Key: keyOf(prefix, index), Body: this.#content.slice(index, 0, size) };
      return this.#client.send(new PutObjectCommand({ ...common, ...object }));
    });
  }

  /** Goes round the first `keys` objects that `put` has written, and verifies every byte. */
  get(prefix: string, size: number, keys: number, loop: Loop): Promise<Timing> {
    return runLoop(loop, async (turn) => {
      const command = new GetObjectCommand({ Bucket: BUCKET, Key: keyOf(prefix, turn % keys) });
      const { take, finish } = this.#content.verifier(turn % keys, 0, size);
      const { Body } = await this.#client.send(command);
      for await (const chunk of Body as AsyncIterable<Uint8Array>) take(chunk);
      finish();
    });
  }

  [Symbol.dispose](): void {
    this.#client.destroy();
  }
}
