import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { PeerCallError, type PeerError } from './peer-error.js';
import { within } from './within.js';

/** The Maven project of the Java peer. Class archives are valid only for this exact path. */
const JAVA_PROJECT = realpathSync(fileURLToPath(new URL('../java', import.meta.url)));

/** The Ratis releases that the tests use: of the examples, of Apache Ozone, and the main one. */
export type RatisVersion = '3.1.3' | '3.2.1' | '3.3.0';

/** The classes of a release and of the Java peer, with their archive where there is one. */
function classesOf(version: RatisVersion): string[] {
  const target = join(JAVA_PROJECT, 'target', version);
  const dependencies = readFileSync(join(target, 'classpath.txt'), 'utf8').trim();
  const archive = join(target, 'peer.jsa');
  const isArchived = existsSync(archive);
  const own = join(target, isArchived ? 'peer.jar' : 'classes');
  return [
    ...(isArchived ? [`-XX:SharedArchiveFile=${archive}`] : []),
    '-cp',
    [own, dependencies].join(delimiter),
  ];
}

/** Arguments of `java` for a program of a release: small, and quick to start. */
export function javaArguments(
  version: RatisVersion,
  mainClass: string,
  options: { readonly logLevel: string; readonly heap?: string },
): string[] {
  return [
    `-Xmx${options.heap ?? '256m'}`,
    '-XX:+UseSerialGC',
    '-XX:TieredStopAtLevel=1',
    `-Dorg.slf4j.simpleLogger.defaultLogLevel=${options.logLevel}`,
    '-Dorg.slf4j.simpleLogger.showDateTime=true',
    '-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS',
    // Keeps the JVM's own messages out of the output.
    '-Xlog:disable',
    '-Xlog:all=error:stderr',
    ...classesOf(version),
    mainClass,
  ];
}

const READY_TIMEOUT_MS = 180_000;
const ERROR_OUTPUT_KEPT = 20_000;

/** Arguments of a command; undefined ones are left out. */
export type PeerArguments = Readonly<Record<string, string | number | undefined>>;

interface Answer {
  readonly ready?: boolean;
  readonly number?: number;
  readonly result?: unknown;
  readonly error?: PeerError;
}

interface Waiting {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

/**
 * A process that hosts servers and clients and executes commands. It exits when its standard input
 * closes, so it never outlives the test.
 */
export class PeerProcess {
  readonly #process: ChildProcessWithoutNullStreams;
  readonly #waiting = new Map<number, Waiting>();
  readonly #exited: Promise<void>;
  #ready: () => void = () => undefined;
  #lastNumber = 0;
  #errorOutput = '';
  #ended = false;

  private constructor(command: string, args: readonly string[]) {
    this.#process = spawn(command, args);
    this.#exited = new Promise((resolve) => {
      this.#process.once('close', () => {
        this.#onEnd('the peer ended');
        resolve();
      });
    });
    this.#process.once('error', (error) => this.#onEnd(error.message));
    this.#process.stdin.on('error', () => undefined);
    this.#process.stderr.on('data', (chunk: Buffer) => {
      if (process.env['KONTIKI_INTEROP_LOG'] !== undefined) process.stderr.write(chunk);
      this.#errorOutput = (this.#errorOutput + chunk.toString()).slice(-ERROR_OUTPUT_KEPT);
    });
    createInterface({ input: this.#process.stdout }).on('line', (line) => this.#onLine(line));
  }

  /** Starts a Java peer; rejects when it does not come up. */
  static startJava(version: RatisVersion): Promise<PeerProcess> {
    const logLevel = process.env['KONTIKI_INTEROP_LOG'] ?? 'error';
    return PeerProcess.#start(
      'java',
      javaArguments(version, 'kontiki.interop.Peer', { logLevel, heap: '512m' }),
    );
  }

  /** Starts a Kontiki server's process, which understands the same commands. */
  static startKontiki(): Promise<PeerProcess> {
    const script = fileURLToPath(new URL('./kontiki-peer.js', import.meta.url));
    return PeerProcess.#start(process.execPath, ['--enable-source-maps', script]);
  }

  static async #start(command: string, args: readonly string[]): Promise<PeerProcess> {
    const peer = new PeerProcess(command, args);
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(
        () => reject(new Error(`the peer is not ready: ${peer.#errorOutput}`)),
        READY_TIMEOUT_MS,
      );
      peer.#ready = () => {
        clearTimeout(timer);
        resolve();
      };
      void peer.#exited.then(() => {
        clearTimeout(timer);
        reject(new Error(`the peer did not start: ${peer.#errorOutput}`));
      });
    });
    return peer;
  }

  /** Sends a command. Rejects with PeerCallError when it fails there, and when it hangs. */
  async command(name: string, args: PeerArguments): Promise<unknown> {
    if (this.#ended) throw this.#gone('the peer has ended');
    const number = ++this.#lastNumber;
    const fields = Object.entries(args)
      .filter(([, value]) => value !== undefined)
      .map(([key, value]) => `${key}=${encodeURIComponent(String(value))}`);
    const answer = new Promise((resolve, reject) => {
      this.#waiting.set(number, { resolve, reject });
      this.#process.stdin.write(`${[number, name, ...fields].join('\t')}\n`);
    });
    return await within(answer, [name, ...fields].join(' '));
  }

  /** As a crash would: SIGKILL. */
  async kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#exited;
  }

  /** Pauses the process until `thaw`. */
  freeze(): void {
    this.#process.kill('SIGSTOP');
  }

  thaw(): void {
    this.#process.kill('SIGCONT');
  }

  /** Closes clients and servers gracefully, then exits. */
  async close(): Promise<void> {
    this.#process.stdin.end();
    await this.#exited;
  }

  #onLine(line: string): void {
    const answer = JSON.parse(line) as Answer;
    if (answer.ready === true) {
      this.#ready();
      return;
    }
    const waiting = this.#waiting.get(answer.number ?? -1);
    this.#waiting.delete(answer.number ?? -1);
    if (answer.error !== undefined) waiting?.reject(new PeerCallError(answer.error));
    else waiting?.resolve(answer.result);
  }

  #onEnd(reason: string): void {
    this.#ended = true;
    for (const { reject } of this.#waiting.values()) reject(this.#gone(reason));
    this.#waiting.clear();
  }

  #gone(reason: string): Error {
    return new Error(`${reason}: ${this.#errorOutput}`);
  }
}
