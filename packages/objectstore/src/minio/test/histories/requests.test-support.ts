/** The clients of a history. Most requests go without `mc` and the SDK, which cost far more CPU. */
import { createCipheriv, hash, pbkdf2Sync, randomBytes } from 'node:crypto';
import type { S3 } from '@aws-sdk/client-s3';
import { HttpClient, type Response } from '../../../s3/test/http-client.test-support.js';
import { clientOf, ROOT } from '../content.test-support.js';

export const ANYONE = 'anyone';
const PBKDF2_SUITE = 2;
const LAST_SEGMENT = 0x80;

/** MinIO has refused a step of a history, which is no fault. */
export class Refusal extends Error {}

/** It sends `Content-MD5`, which older releases need, and other checksums only if asked. */
export function writerAt(endpoint: string, trace: string[]): S3 {
  const s3 = clientOf(endpoint);
  s3.config.requestChecksumCalculation = async () => 'WHEN_REQUIRED';
  type Request = { method: string; body?: string | Buffer; headers: Record<string, string> };
  s3.middlewareStack.add(
    (next, { commandName }) =>
      (args) => {
        const { method, body, headers } = args.request as Request;
        if (body) headers['content-md5'] = hash('md5', body, 'base64');
        const input = JSON.stringify({ ...args.input, Body: body?.length, UploadId: undefined });
        if (method !== 'GET') trace.push(`${commandName} ${input}`);
        return next(args);
      },
    { step: 'build' },
  );
  return s3;
}

/** `line` is a method and a target. */
export type Send = (line: string, body?: string | Buffer, headers?: object) => Promise<Response>;

export function senderAt(endpoint: string, id = ROOT.id): Send {
  const key = id === ANYONE ? undefined : { accessKeyId: id, secretAccessKey: `${id}-secret` };
  const client = new HttpClient(Number(new URL(endpoint).port), key);
  return (line, body = '', more = {}) => {
    const [method, target] = line.split(' ');
    const headers = { ...more, ...(body && { 'content-md5': hash('md5', body, 'base64') }) };
    return client.send(method!, target!, { body, headers, unsigned: { connection: 'close' } });
  };
}

/** A short body of the admin API, encrypted as clients that are built for FIPS do it. */
export function sealed(value: object): Buffer {
  const [salt, nonce] = [randomBytes(32), randomBytes(8)];
  const key = pbkdf2Sync(ROOT.secret, salt, 8192, 32, 'sha256');
  const segment = (number: number, associated: Buffer, text: string): Buffer => {
    const iv = Buffer.of(...nonce, number, 0, 0, 0);
    const cipher = createCipheriv('aes-256-gcm', key, iv).setAAD(associated);
    return Buffer.concat([cipher.update(text), cipher.final(), cipher.getAuthTag()]);
  };
  const associated = Buffer.of(LAST_SEGMENT, ...segment(0, Buffer.of(), ''));
  const body = segment(1, associated, JSON.stringify(value));
  return Buffer.concat([salt, Buffer.of(PBKDF2_SUITE), nonce, body]);
}
