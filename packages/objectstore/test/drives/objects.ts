import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  PutObjectCommand,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import { eventually } from 'kontiki/testing';
import { BUCKET, type Machine } from './machine.js';

/** Inline, in a pack, and in a file of its own. */
const SIZES = [200, 100_000, 3_000_000];
export const WAIT_MS = 120_000;

/** The objects that a machine has acknowledged. */
export class Objects {
  readonly #machine: Machine;
  readonly #bodies = new Map<string, Buffer>();

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  /** Uploads one of each size. Only the status 503 is a reason to try again. */
  async add(): Promise<void> {
    for (const size of SIZES) {
      const input = { Bucket: BUCKET, Key: randomUUID(), Body: randomBytes(size) };
      const put = () =>
        this.#machine.s3.send(new PutObjectCommand(input)).then(Boolean, (error) => {
          if (error instanceof S3ServiceException && error.$metadata.httpStatusCode === 503) {
            return false;
          }
          throw new Error(this.#machine.log.join('\n'), { cause: error });
        });
      await eventually('an upload', put, WAIT_MS);
      this.#bodies.set(input.Key, input.Body);
    }
  }

  async deleteAll(): Promise<void> {
    for (const Key of this.#bodies.keys()) {
      await this.#machine.s3.send(new DeleteObjectCommand({ Bucket: BUCKET, Key }));
    }
    this.#bodies.clear();
  }

  async verify(): Promise<void> {
    const reads = [...this.#bodies].map(async ([Key, body]) => {
      const { Body } = await this.#machine.s3.send(new GetObjectCommand({ Bucket: BUCKET, Key }));
      assert.ok(body.equals(await Body!.transformToByteArray()), `the object ${Key} differs`);
    });
    await Promise.all(reads);
  }
}

/** The disks that `status` reports as out of use. */
export async function failedDisks(machine: Machine): Promise<string[]> {
  await using store = await machine.connect();
  const disks = (await store.admin.status()).storage?.nodes[0]?.disks ?? [];
  return disks.filter(({ failure }) => failure !== undefined).map(({ path }) => path);
}
