/**
 * Neither driver can interrupt a statement, and a thread cannot be ended within one. So the
 * statements of slow queries run in a child process, which can be killed.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { InvalidArgumentError } from '../common/errors.js';
import { createDeferred, type Deferred } from '../runtime/deferred.js';
import { ReadLimitError, SqlError } from '../typed/errors.js';
import type { Value } from './driver.js';
import type { Limits } from './limits.js';
import { READER_PROGRAM } from './programs.js';
import type { Wanted } from './rows.js';

/** `begin` opens a read transaction and returns the state's version, and `read` returns a table. */
export type ReaderRequest =
  | {
      readonly kind: 'begin';
      readonly location: string;
      readonly directory: string;
      readonly path: string;
      readonly limits: Limits['query'];
    }
  | {
      readonly kind: 'read';
      readonly sql: string;
      readonly values: Value[];
      readonly wanted: Wanted;
    }
  | { readonly kind: 'end' };

export type ReaderReply =
  | { readonly result: unknown }
  | { readonly message: string; readonly code: string | undefined };

const STDERR_CHARACTERS_MAX = 500;

function errorOf(message: string, code = 'SQLITE_ERROR'): Error {
  return code === 'KONTIKI_READ_LIMIT' ? new ReadLimitError(message) : new SqlError(message, code);
}

/** A single executable application would start itself again. */
function requireNode(): void {
  const { getBuiltinModule } = process as { getBuiltinModule?(name: string): unknown };
  if ((getBuiltinModule?.('node:sea') as { isSea(): boolean } | undefined)?.isSea() !== true)
    return;
  throw new InvalidArgumentError('"slowQueries" cannot run in a single executable application');
}

export class ReaderProcess {
  /** Resolves when the process holds the database no more. */
  readonly exited: Promise<void>;
  readonly #child: ChildProcess;
  /** The requests without a reply, oldest first. The process replies in this order. */
  readonly #waiting: Deferred<unknown>[] = [];
  #ended: Error | undefined;

  constructor() {
    requireNode();
    const child = spawn(process.execPath, ['--no-warnings', '--input-type=module', '-'], {
      stdio: ['pipe', 'ignore', 'pipe', 'ipc'],
      serialization: 'advanced',
      windowsHide: true,
    });
    this.#child = child;
    let stderr = '';
    const lost = (reason: string): void =>
      this.kill(errorOf(`the process of the slow queries ${reason}`, 'SQLITE_INTERRUPT'));
    child.stderr?.on('data', (text) => {
      stderr = `${stderr}${text}`.slice(-STDERR_CHARACTERS_MAX);
    });
    child.stdin?.on('error', ({ message }) => lost(`cannot start: ${message}`)).end(READER_PROGRAM);
    child.on('error', ({ message }) => lost(`has failed: ${message}`));
    child.on('message', (reply: ReaderReply) => {
      const waiting = this.#waiting.shift();
      if ('result' in reply) waiting?.resolve(reply.result);
      else waiting?.reject(errorOf(reply.message, reply.code));
    });
    this.exited = new Promise((resolve) => {
      child.once('close', (status, signal) => {
        lost(`has ended with ${signal ?? status} ${stderr}`.trim());
        resolve();
      });
    });
  }

  get isAlive(): boolean {
    return this.#ended === undefined;
  }

  /** Rejects with SqlError, ReadLimitError or the reason of `kill`. */
  ask(request: ReaderRequest): Promise<unknown> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    const waiting = createDeferred<unknown>();
    this.#waiting.push(waiting);
    this.#child.send(request);
    return waiting.promise;
  }

  kill(reason: Error): void {
    this.#ended ??= reason;
    this.#child.kill('SIGKILL');
    for (const waiting of this.#waiting.splice(0)) waiting.reject(this.#ended);
  }
}
