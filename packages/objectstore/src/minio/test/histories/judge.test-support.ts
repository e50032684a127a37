/** A real MinIO in a folder of its own, which can restart with other settings and lose a drive. */
import assert from 'node:assert/strict';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type Background,
  isServing,
  type Shell,
  shellIn,
  type Variables,
} from '../../../s3/test/clients/programs.test-support.js';
import { ROOT, VARIABLES } from '../content.test-support.js';
import { Refusal, senderAt } from './requests.test-support.js';

export class Judge implements AsyncDisposable {
  readonly url: string;
  readonly drives: string[];
  /** `mc` knows the server as `old`. */
  readonly shell: Shell;
  /** What was done to the server, for the report of a failure. */
  readonly trace: string[] = [];
  readonly #folder = mkdtempSync(join(tmpdir(), 'kontiki-history-'));
  readonly #command: string;
  #server: Background | undefined;
  #absent: string | undefined;
  #stale: string | undefined;

  constructor(program: string, port: number, driveCount: number) {
    const address = `127.0.0.1:${port}`;
    this.url = `http://${address}`;
    this.drives = Array.from({ length: driveCount }, (_, at) => join(this.#folder, `d${at + 1}`));
    const drives = driveCount === 1 ? 'd1' : `'d{1...${driveCount}}'`;
    this.#command = `"$PROGRAM" server ${drives} --address ${address}`;
    this.shell = shellIn(this.#folder, {
      ...VARIABLES,
      PROGRAM: program,
      MC_HOST_old: `http://${ROOT.id}:${ROOT.secret}@${address}`,
      MINIO_UPDATE: 'off',
      MINIO_CALLHOME_ENABLE: 'off',
      MINIO_BROWSER: 'off',
      MINIO_CI_CD: '1',
      ...(driveCount === 8 && { MINIO_ERASURE_SET_DRIVE_COUNT: '4' }),
    });
  }

  async restart(variables: Variables = {}): Promise<void> {
    await this.stop();
    this.trace.push(`start ${JSON.stringify(variables)}`);
    const server = this.shell.start(this.#command, variables);
    this.#server = server;
    await server.until(() => isServing(`${this.url}/minio/health/cluster`));
    // It answers its health check before it has loaded its buckets and users.
    for (const line of ['GET /', 'GET /minio/admin/v3/list-canned-policies']) {
      await server.until(async () => (await senderAt(this.url)(line)).status === 200);
    }
  }

  /** `line` is a method and a target within the admin API. */
  async admin(line: string, body?: string | Buffer): Promise<void> {
    this.trace.push(`${line} ${typeof body === 'string' ? body : ''}`);
    const whole = line.replace(' ', ' /minio/admin/v3/');
    const headers = { 'content-type': 'application/octet-stream' };
    const { status, text } = await senderAt(this.url)(whole, body, headers);
    assert.doesNotMatch(
      text,
      /BadRequest|BadJSON|VersionMismatch/,
      `${line} is malformed: ${text}`,
    );
    if (status >= 300) throw new Refusal(text);
  }

  /** A file takes the drive's place until the next stop, so that MinIO cannot format a new one. */
  pullDrive(drive: string): void {
    if (this.#absent !== undefined || this.drives.length === 1) return;
    renameSync(drive, `${drive}.absent`);
    writeFileSync(drive, '');
    this.#absent = drive;
    this.#stale = drive;
    this.trace.push(`pull ${drive}`);
  }

  /** Pulls the drive that has missed writes. False if there is none. */
  pullStaleDrive(): boolean {
    if (this.#stale !== undefined) this.pullDrive(this.#stale);
    return this.#stale !== undefined;
  }

  async stop(): Promise<void> {
    await this.#server?.stop();
    this.#server = undefined;
    if (this.#absent === undefined) return;
    rmSync(this.#absent);
    renameSync(`${this.#absent}.absent`, this.#absent);
    this.#absent = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    rmSync(this.#folder, { recursive: true });
  }
}
