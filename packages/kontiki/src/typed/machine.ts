import { InvalidArgumentError } from '../common/errors.js';
import { printable } from '../common/printable.js';
import type { StateMachineBody } from '../proto/wire/types.js';
import { BaseStateMachine } from '../statemachine/base-state-machine.js';
import type { SnapshotInfo, TransactionContext } from '../statemachine/types.js';
import { LoggedContext } from './context.js';
import { StateVersionError } from './errors.js';
import {
  encodeEntry,
  encodeRequest,
  encodeResult,
  isMigrating,
  MIGRATE,
  markMigrating,
  parseEntry,
  parseRequest,
  ReplyStatus,
  type Request,
  timeOf,
} from './messages.js';
import { type Handler, migrations, type Program, programAt } from './program.js';
import { readSnapshot, snapshotContent } from './snapshot-file.js';
import { Edit, State } from './state/state.js';
import { Capture } from './state/tokens.js';
import { errorReply, isLikelyBug, loggable, refusalOf } from './thrown.js';
import type { CommandContext, TypedMachineOptions } from './types.js';
import { decodeInput, handlerOf, validated } from './validate.js';

function requireSynchronous(result: unknown, name: string): void {
  if (!(result instanceof Promise)) return;
  // The caller is told below; its later rejection must not end the process.
  result.catch(() => undefined);
  throw new InvalidArgumentError(`${name} returned a promise, but must be synchronous`);
}

/**
 * Runs a definition. Each log entry names the version that runs it, and the state is migrated by
 * the first entry of a later version, so its history is the same on every server whenever each was
 * upgraded. A server that lacks an entry's version or command fails instead of skipping it. So does
 * one whose `migrate` throws: a corrected one would otherwise replay the log to another state.
 */
export class TypedStateMachine extends BaseStateMachine {
  readonly snapshotsByDefault = true;
  readonly #newest: Program;
  /** Undefined until the first command, whose version chooses the initial state. */
  #state: State | undefined;
  #version = 0;
  /** The time of the latest command. */
  #nowMs = 0;
  /** The version and the log index of the last migration that was tried out with success. */
  #tried = '';
  /** The commands and queries of which a likely bug was logged. */
  readonly #faulty = new Set<string>();

  constructor(program: Program, { fileSystem, logger }: TypedMachineOptions) {
    super({ ...(fileSystem && { fs: fileSystem }), ...(logger && { logger }) });
    this.#newest = program;
    // Fail now, not on every server at the first command.
    State.of(program.initial(), 'initial');
  }

  override startTransaction(context: TransactionContext): Promise<void> | void {
    try {
      return this.#start(context)?.catch((error: unknown) => {
        context.exception = refusalOf(error);
      });
    } catch (error) {
      context.exception = refusalOf(error);
    }
  }

  applyTransaction(context: TransactionContext): Uint8Array {
    // Whatever throws here depends on this server's code, and is fatal.
    const entry = parseEntry(context.logData);
    if (entry.version < this.#version) {
      const text = `the state was migrated to version ${this.#version} meanwhile: call again`;
      return errorReply(new StateVersionError(text), {});
    }
    const program = programAt(this.#newest, entry.version);
    const handler = entry.name === MIGRATE ? undefined : handlerOf(program, 'command', entry.name);
    const input = decodeInput(entry, program);
    if (this.#state === undefined) {
      this.#state = State.of(program.initial(), 'initial');
      this.#version = program.version;
    }
    if (program.version > this.#version) {
      // A missing `previous` is fatal for an entry of any format.
      programAt(this.#newest, this.#version);
      try {
        this.#state = this.#migrated(this.#state, program);
      } catch (error) {
        // Releases before 0.3.0 went on with the old version, and their logs have its later
        // commands.
        if (!isMigrating(entry)) return errorReply(error, {});
        throw error;
      }
      const text = `migrated the state from version ${this.#version} to ${program.version}`;
      this.logger.log('info', text);
      this.#version = program.version;
    }
    if (handler === undefined) return encodeResult(null, program.codec);
    this.#nowMs = Math.max(this.#nowMs, timeOf(entry));
    const logged = new LoggedContext(entry, this.#nowMs, context.logEntry?.index ?? -1);
    return this.#run(this.#state, program, entry.name, handler, input, logged);
  }

  query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    const failed = (error: unknown) => errorReply(error, this.#newest.errors);
    try {
      const reply = this.#query(parseRequest(message));
      return reply instanceof Promise ? reply.catch(failed) : reply;
    } catch (error) {
      return failed(error);
    }
  }

  override async takeSnapshot(captured?: () => void): Promise<number> {
    const state = this.#state;
    const capture = state && new Capture(state);
    const header = { version: this.#version, nowMs: this.#nowMs };
    const at = this.lastAppliedTermIndex;
    if (state !== undefined) state.observer = capture;
    try {
      captured?.();
      const { timers } = this.server.runtime;
      const content = snapshotContent(header, capture, this.#newest.codec, timers);
      return await this.saveSnapshot(content, at);
    } finally {
      if (state !== undefined) state.observer = undefined;
    }
  }

  override toStateMachineLogEntryString(body: StateMachineBody): string {
    const size = super.toStateMachineLogEntryString(body);
    try {
      return `${printable(parseEntry(body.logData).name)}, ${size}`;
    } catch {
      return size; // another state machine wrote the entry
    }
  }

  protected override async loadSnapshot({ files: [file] }: SnapshotInfo): Promise<void> {
    if (file === undefined) return;
    await this.snapshots.verify(file);
    const newest = this.#newest;
    const { version, nowMs, state } = await readSnapshot(this.fs, file, newest.codec);
    if (version > 0) programAt(newest, version);
    this.#state = state;
    this.#version = version;
    this.#nowMs = nowMs;
  }

  /** Checks a command, and logs it with its version, the time and a seed. */
  #start(context: TransactionContext): Promise<void> | undefined {
    const request = parseRequest(context.logData);
    const { name, bytes, inputStart } = request;
    const program = programAt(this.#newest, Math.max(request.version, this.#version));
    const schema = name === MIGRATE ? undefined : handlerOf(program, 'command', name).schema;
    const input = decodeInput(request, program);
    if (schema === undefined) return this.#log(context, bytes, program);
    return validated(name, schema, input, (output) => {
      const checked = encodeRequest(bytes.subarray(0, inputStart), output, program.codec);
      decodeInput(parseRequest(checked), program);
      return this.#log(context, checked, program);
    });
  }

  /** A migration is tried out first, since none can fail once it is in the log. */
  #log(context: TransactionContext, request: Uint8Array, program: Program): undefined {
    const { clock, random } = this.server.runtime;
    const { version, previous } = program;
    const entry = encodeEntry(request, version, Math.floor(clock.wallTimeMs()), random);
    if (version > this.#version && previous !== undefined) {
      const trial = `${version} ${this.lastAppliedTermIndex?.index}`;
      if (this.#state !== undefined && trial !== this.#tried) this.#migrated(this.#state, program);
      this.#tried = trial;
      markMigrating(entry);
    }
    context.logData = entry;
  }

  #query(request: Request): Promise<Uint8Array> | Uint8Array {
    const program = programAt(this.#newest, Math.max(request.version, this.#version));
    const { name } = request;
    const handler = handlerOf(program, 'query', name);
    const run = (input: unknown): Uint8Array => {
      const state = this.#state ?? State.of(program.initial(), 'initial');
      if (state !== this.#state || this.#version === program.version) {
        return this.#run(state, program, name, handler, input, undefined);
      }
      if (this.#version < program.version) return Uint8Array.of(ReplyStatus.NEEDS_MIGRATION);
      throw new StateVersionError('the state was migrated meanwhile: call again');
    };
    const input = decodeInput(request, program);
    return handler.schema === undefined ? run(input) : validated(name, handler.schema, input, run);
  }

  /** Runs a command, which has a context, or a query. Only a command's changes are kept. */
  #run(
    state: State,
    { codec, errors }: Program,
    name: string,
    { run }: Handler,
    input: unknown,
    context: CommandContext | undefined,
  ): Uint8Array {
    const edit = new Edit(state);
    let reply: Uint8Array;
    let commit: (() => void) | undefined;
    try {
      const result = run(edit.root, input, context);
      requireSynchronous(result, name);
      reply = encodeResult(edit.plain(result), codec);
      if (context !== undefined) commit = edit.prepare();
    } catch (error) {
      this.#logThrown(name, error);
      reply = errorReply(error, errors);
    }
    commit?.();
    edit.end();
    return reply;
  }

  /** A replayed command has no caller who would see the error of a changed definition. */
  #logThrown(name: string, thrown: unknown): void {
    if (!this.#faulty.has(name) && isLikelyBug(thrown)) {
      this.#faulty.add(name);
      const text =
        `${name} threw, and had no effect. If the definition was changed without a new ` +
        '"version", go back to the old one before a snapshot makes the loss permanent';
      this.logger.log('error', text, { error: loggable(thrown) });
    } else if (this.logger.isEnabled('debug')) {
      this.logger.log('debug', `${name} threw`, { error: loggable(thrown) });
    }
  }

  /** Leaves `before` as it is. Throws StateVersionError. */
  #migrated(before: State, { version }: Program): State {
    const steps = migrations(this.#newest, this.#version, version);
    let state = before;
    try {
      for (const { migrate } of steps) {
        if (migrate === undefined) continue;
        const migrated = migrate(State.of(state.root, 'migrate').root);
        requireSynchronous(migrated, 'migrate');
        state = State.of(migrated, 'migrate');
      }
      return state;
    } catch (thrown) {
      const error = loggable(thrown);
      const what = `the migration to version ${version} failed`;
      this.logger.log('error', what, { error });
      const next = 'Correct "migrate", and restart the servers';
      throw new StateVersionError(`${what}: ${error.name}: ${error.message}. ${next}`);
    }
  }
}
