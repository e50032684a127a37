import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { S3Client } from '@aws-sdk/client-s3';
import { ObjectStore } from '#src/client/object-store.js';
import { type PortRange, reservePorts } from '#src/node/ports.js';
import { COMMAND_PATH } from '#src/testing/index.js';

export const BUCKET = 'data';
export const CREDENTIALS = { accessKeyId: 'test-key', secretAccessKey: 'test-secret-test-secret' };
const [METRICS_OFFSET, S3_OFFSET, CONSOLE_OFFSET] = [6, 7, 8];
const KEPT_LINES = 100;
const SILENCE_MS = 120_000;

export function s3ClientOf(port: number): S3Client {
  return new S3Client({
    ...{ endpoint: `http://127.0.0.1:${port}`, region: 'us-east-1', forcePathStyle: true },
    ...{ credentials: { ...CREDENTIALS }, defaultsMode: 'legacy', maxAttempts: 1 },
    requestHandler: { socketTimeout: SILENCE_MS },
  });
}

export const settingFlags = (...settings: string[]): string[] =>
  settings.flatMap((setting) => ['--set', setting]);

export interface MachineOptions {
  readonly nodeFlags?: readonly string[];
  readonly hasConsole?: boolean;
  /** Whether the store gets the access key that `s3` uses. True by default. */
  readonly hasTestKey?: boolean;
}

/**
 * A store on one machine. Unlike a `NodeProcess` it has only disks and no `--dir`, so it chooses
 * its policy and the places of its metadata itself. It ends with this process.
 */
export class Machine implements AsyncDisposable {
  readonly disks: readonly string[];
  /** The last lines of its log. */
  readonly log: string[] = [];
  readonly #ports: PortRange;
  readonly #options: MachineOptions;
  #running: { child: ChildProcess; s3: S3Client; ended: Promise<unknown[]> } | undefined;

  private constructor(disks: readonly string[], ports: PortRange, options: MachineOptions) {
    this.disks = disks;
    this.#ports = ports;
    this.#options = options;
  }

  static async on(disks: readonly string[], options: MachineOptions = {}): Promise<Machine> {
    return new Machine(disks, await reservePorts(), options);
  }

  get address(): string {
    return `127.0.0.1:${this.#ports.port}`;
  }

  get consoleUrl(): string {
    return `http://127.0.0.1:${this.#ports.port + CONSOLE_OFFSET}`;
  }

  get child(): ChildProcess {
    return this.assertRunning().child;
  }

  get s3(): S3Client {
    return this.assertRunning().s3;
  }

  assertRunning() {
    return this.#running ?? this.#fail('does not run');
  }

  async start(flags: readonly string[] = [], env: NodeJS.ProcessEnv = {}): Promise<void> {
    const { nodeFlags = [], hasTestKey = true, hasConsole } = this.#options;
    const { port } = this.#ports;
    const args = [
      ...[...nodeFlags, COMMAND_PATH, 'start', '--json', '--port', `${port}`],
      ...(hasConsole ? ['--console-port', `${port + CONSOLE_OFFSET}`] : ['--no-console']),
      ...['--s3-port', `${port + S3_OFFSET}`, '--bucket', BUCKET],
      ...[...this.disks.flatMap((disk) => ['--disk', disk]), ...flags],
    ];
    const { accessKeyId, secretAccessKey } = CREDENTIALS;
    const keys = { KONTIKI_ACCESS_KEY: accessKeyId, KONTIKI_SECRET_KEY: secretAccessKey };
    const child = spawn(process.execPath, args, {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { ...process.env, ...(hasTestKey && keys), ...env },
    });
    const s3 = s3ClientOf(port + S3_OFFSET);
    const ended = once(child, 'close').finally(() => {
      s3.destroy();
      this.#running = undefined;
    });
    this.#running = { child, s3, ended };
    createInterface(child.stderr!).on('line', (line) => {
      if (this.log.push(line) > KEPT_LINES) this.log.shift();
    });
    const ready = once(createInterface(child.stdout!), 'line');
    await Promise.race([ready, ended.then(() => this.#fail('ended before it was ready'))]);
  }

  connect(): Promise<ObjectStore> {
    return ObjectStore.connect(this.address, { connectTimeoutMs: 60_000 });
  }

  /** The status and the text of the reply, or undefined while the port is closed. */
  probe(name: 'livez' | 'readyz'): Promise<string | undefined> {
    this.assertRunning();
    const url = `http://127.0.0.1:${this.#ports.port + METRICS_OFFSET}/${name}`;
    return fetch(url, { headers: { connection: 'close' } })
      .then(async (reply) => `${reply.status} ${await reply.text()}`)
      .catch(() => undefined);
  }

  /** The sum of a metric's series. */
  async metric(name: string): Promise<number> {
    const url = `http://127.0.0.1:${this.#ports.port + METRICS_OFFSET}/metrics`;
    const text = await (await fetch(url, { headers: { connection: 'close' } })).text();
    const series = text.split('\n').filter((line) => line.startsWith(`objectstore_${name}{`));
    if (series.length === 0) this.#fail(`has no metric ${name}`);
    return series.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  async stop(): Promise<void> {
    this.#running?.child.kill('SIGTERM');
    const [code, signal] = (await this.#running?.ended) ?? [0];
    if (code !== 0) this.#fail(`ended with ${code ?? signal}`);
  }

  async kill(): Promise<void> {
    this.#running?.child.kill('SIGKILL');
    await this.#running?.ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.#ports.release();
  }

  #fail(what: string): never {
    throw new Error([`the node ${what}`, ...this.log].join('\n'));
  }
}
