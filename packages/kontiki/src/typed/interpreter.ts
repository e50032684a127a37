import { InvalidArgumentError } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import { printable } from '../common/printable.js';
import type { CodeInfo, StateMachineServer, TransactionContext } from '../statemachine/types.js';
import { LoggedContext } from './context.js';
import { DatabaseFullError, StateVersionError } from './errors.js';
import { codeInfoOf, commonProgram, requireAllCanApply } from './member-code.js';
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
import { MigrationGate } from './migration-gate.js';
import { type Handler, migrations, type Program, programAt } from './program.js';
import { errorReply, isLikelyBug, loggable, refusalOf } from './thrown.js';
import type { CommandContext } from './types.js';
import { decodeInput, handlerOf, validated } from './validate.js';

/** One command's or query's access to the state. */
export interface StateAccess {
  /** The first argument of the command or query. */
  readonly root: unknown;
  /** Its result, in a form that can be encoded. */
  plain(result: unknown): unknown;
  /** Checks the changes, and returns the function that keeps them. */
  prepare(): () => void;
  /** Discards the changes, unless they were kept. */
  end(): void;
}

/** Where a typed state machine keeps its state: in memory, or in a database. */
export interface TypedState {
  /** 0 until the first command, whose version chooses the initial state. */
  version: number;
  /** The time of the latest command. */
  nowMs: number;
  create(program: Program): void;
  /** Runs the steps in order. If one throws, or in a trial, the state stays as it was. */
  migrate(steps: readonly ((state: unknown) => unknown)[], isTrial: boolean, to: Program): void;
  /** Before the first command, a query gets the initial state of `program`. */
  access(program: Program, kind: Handler['kind']): StateAccess;
}

/** What `Interpreter` uses of its state machine. */
export interface InterpreterHost {
  readonly logger: Logger;
  state(): TypedState;
  server(): StateMachineServer;
  appliedIndex(): number;
  /** Runs a slow query. Resolves to undefined if the state has another version by then. */
  runSlow?(
    program: Program,
    work: (root: unknown) => unknown,
  ): Promise<{ readonly result: unknown } | undefined>;
}

export function requireSynchronous(result: unknown, name: string): void {
  if (!(result instanceof Promise)) return;
  // The caller is told below; its later rejection must not end the process.
  result.catch(() => undefined);
  throw new InvalidArgumentError(`${name} returned a promise, but must be synchronous`);
}

/** For dumps of the log. */
export function describeEntry(logData: Uint8Array): string {
  const size = `${logData.length} bytes`;
  try {
    return `${printable(parseEntry(logData).name)}, ${size}`;
  } catch {
    return size; // another state machine wrote the entry
  }
}

/**
 * Runs a definition. Each log entry names the version that runs it, and the state is migrated by
 * the first entry of a later version, so its history is the same on every server whenever each was
 * upgraded. A server that lacks an entry's version or command fails instead of skipping it. So does
 * one whose `migrate` throws: a corrected one would otherwise replay the log to another state.
 */
export class Interpreter {
  readonly codeInfo: CodeInfo;
  readonly #newest: Program;
  readonly #host: InterpreterHost;
  readonly #gate = new MigrationGate();
  /** The commands of the state's version that these peers can apply. */
  #allowed = { peers: undefined as unknown, handlers: new Set<Handler | undefined>() };
  /** The commands and queries of which a likely bug was logged. */
  readonly #faulty = new Set<string>();

  constructor(newest: Program, host: InterpreterHost) {
    this.#newest = newest;
    this.#host = host;
    this.codeInfo = codeInfoOf(newest);
  }

  get migrationFailure(): string | undefined {
    return this.#gate.failureAfter(this.#host.state().version)?.message;
  }

  startTransaction(context: TransactionContext): Promise<void> | void {
    try {
      return this.#start(context)?.catch((error: unknown) => {
        // The client tries again, as after any loss of the leadership.
        if (this.#gate.isInterruption(error)) throw error;
        context.exception = refusalOf(error);
      });
    } catch (error) {
      context.exception = refusalOf(error);
    }
  }

  applyTransaction(context: TransactionContext, entry = parseEntry(context.logData)): Uint8Array {
    // Whatever throws here depends on this server's code, and is fatal.
    const state = this.#host.state();
    if (entry.version < state.version) {
      const text = `the state was migrated to version ${state.version} meanwhile: call again`;
      return errorReply(new StateVersionError(text), {});
    }
    const program = programAt(this.#newest, entry.version);
    const handler = entry.name === MIGRATE ? undefined : handlerOf(program, 'command', entry.name);
    const input = decodeInput(entry, program);
    if (state.version === 0) {
      state.create(program);
      state.version = program.version;
    }
    if (program.version > state.version) {
      // A missing `previous` is fatal for an entry of any format.
      programAt(this.#newest, state.version);
      try {
        this.#migrate(program, false);
      } catch (error) {
        // Releases before 0.3.0 went on with the old version, and their logs have its later
        // commands.
        if (!isMigrating(entry)) return errorReply(error, {});
        throw error;
      }
      const text = `migrated the state from version ${state.version} to ${program.version}`;
      this.#host.logger.log('info', text);
      state.version = program.version;
    }
    if (handler === undefined) return encodeResult(null, program.codec);
    state.nowMs = Math.max(state.nowMs, timeOf(entry));
    const logged = new LoggedContext(entry, state.nowMs, context.logEntry?.index ?? -1);
    return this.#run(program, entry.name, handler, input, logged);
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

  /**
   * The program that runs a request. That of a newer client is run by the highest version that all
   * members have, if that version has a call of its name and kind. While the migration to that
   * version is postponed, the state's version runs the calls that it has. Throws StateVersionError.
   */
  #programFor({ name, version }: Request, kind: Handler['kind']): Program {
    const stateVersion = this.#host.state().version;
    if (version <= stateVersion) return programAt(this.#newest, stateVersion);
    const server = this.#host.server();
    const common = commonProgram(server, this.#newest, this.codeInfo, { version, stateVersion });
    if (common !== undefined && this.#gate.isPostponed(common.version, server.runtime.clock)) {
      const current = programAt(this.#newest, stateVersion);
      if (current.handlers.get(name)?.kind === kind) return current;
    }
    if (common !== undefined && (name === MIGRATE || common.handlers.get(name)?.kind === kind))
      return common;
    const wanted = { name: kind === 'command' ? name : MIGRATE, version, stateVersion };
    if (common?.version !== version) requireAllCanApply(server, this.codeInfo, wanted);
    return programAt(this.#newest, version);
  }

  /** Checks a command, and logs it with its version, the time and a seed. */
  #start(context: TransactionContext): Promise<void> | undefined {
    const request = parseRequest(context.logData);
    const { name, bytes, inputStart } = request;
    const program = this.#programFor(request, 'command');
    const schema = name === MIGRATE ? undefined : handlerOf(program, 'command', name).schema;
    const input = decodeInput(request, program);
    if (schema === undefined) return this.#log(context, bytes, program, name);
    return validated(name, schema, input, (output) => {
      const checked = encodeRequest(bytes.subarray(0, inputStart), output, program.codec);
      decodeInput(parseRequest(checked), program);
      return this.#log(context, checked, program, name);
    });
  }

  #log(
    context: TransactionContext,
    request: Uint8Array,
    program: Program,
    name: string,
  ): Promise<void> | undefined {
    const server = this.#host.server();
    const { clock, random } = server.runtime;
    const { version, previous } = program;
    const stateVersion = this.#host.state().version;
    // The state was migrated while a schema checked the input.
    if (version < stateVersion) return this.#start(context);
    this.#requireAllCanApply(program, name, stateVersion);
    // The server's own writes keep their order, so one that waited here would hold up the gate's.
    const hasNoEffect = name === MIGRATE && version === stateVersion;
    // `checkStateMachine` has no group, and takes no writes of the state machine.
    if (server.codeOfPeers !== undefined && !hasNoEffect && !this.#gate.isOwn(context.logData)) {
      const again = () => this.#start(context);
      if (this.#gate.closed !== undefined) return this.#gate.closed.then(again);
      if (stateVersion > 0 && version > stateVersion) {
        return this.#gate.migrate(server, stateVersion, program).then(again, (error: unknown) => {
          const isOld =
            programAt(this.#newest, stateVersion).handlers.get(name)?.kind === 'command';
          if (isOld && this.#gate.keepsFailing && this.#gate.isPostponed(version, clock))
            return again();
          throw error;
        });
      }
    }
    const entry = encodeEntry(request, version, Math.floor(clock.wallTimeMs()), random);
    if (version > stateVersion && previous !== undefined) {
      if (stateVersion > 0) this.#tryMigration(program);
      markMigrating(entry);
    }
    context.logData = entry;
    return undefined;
  }

  #requireAllCanApply({ version, handlers }: Program, name: string, stateVersion: number): void {
    const server = this.#host.server();
    const peers = server.codeOfPeers?.();
    if (peers !== this.#allowed.peers) this.#allowed = { peers, handlers: new Set() };
    const handler = handlers.get(name);
    if (version === stateVersion && this.#allowed.handlers.has(handler)) return;
    requireAllCanApply(server, this.codeInfo, { name, version, stateVersion });
    if (version === stateVersion) this.#allowed.handlers.add(handler);
  }

  /** A migration is tried out first, since none can fail once it is in the log. */
  #tryMigration(program: Program): void {
    const { clock } = this.#host.server().runtime;
    const trial = (): void => this.#migrate(program, true);
    this.#gate.tryOut(program.version, this.#host.appliedIndex(), clock, trial);
  }

  #query(request: Request): Promise<Uint8Array> | Uint8Array {
    const program = this.#programFor(request, 'query');
    const { name } = request;
    const handler = handlerOf(program, 'query', name);
    const run = (input: unknown): Promise<Uint8Array> | Uint8Array => {
      if (handler.isSlow === true) return this.#runSlow(program, handler, input);
      const { version } = this.#host.state();
      if (version === 0 || version === program.version)
        return this.#run(program, name, handler, input, undefined);
      // The client asks again after this, also if the state was migrated while a schema ran.
      return Uint8Array.of(ReplyStatus.NEEDS_MIGRATION);
    };
    const input = decodeInput(request, program);
    return handler.schema === undefined ? run(input) : validated(name, handler.schema, input, run);
  }

  async #runSlow(program: Program, { run }: Handler, input: unknown): Promise<Uint8Array> {
    const ran = await this.#host.runSlow?.(program, (root) => run(root, input));
    if (ran === undefined) return Uint8Array.of(ReplyStatus.NEEDS_MIGRATION);
    return encodeResult(ran.result, program.codec);
  }

  /** Runs a command, which has a context, or a query. Only a command's changes are kept. */
  #run(
    program: Program,
    name: string,
    { kind, run }: Handler,
    input: unknown,
    context: CommandContext | undefined,
  ): Uint8Array {
    const { codec, errors } = program;
    const edit = this.#host.state().access(program, kind);
    let reply: Uint8Array;
    let commit: (() => void) | undefined;
    try {
      const result = run(edit.root, input, context);
      requireSynchronous(result, name);
      reply = encodeResult(edit.plain(result), codec);
      if (context !== undefined) commit = edit.prepare();
    } catch (error) {
      this.#logThrown(name, kind, error);
      reply = errorReply(error, errors);
    }
    commit?.();
    edit.end();
    return reply;
  }

  /** A replayed command has no caller who would see the error of a changed definition. */
  #logThrown(name: string, kind: Handler['kind'], thrown: unknown): void {
    if (!this.#faulty.has(name) && isLikelyBug(thrown)) {
      this.#faulty.add(name);
      const text =
        kind === 'query'
          ? `${name} threw. Look for a bug in it`
          : `${name} threw, and had no effect. Look for a bug in it. If it worked before the ` +
            'definition was changed without a new "version", go back to the old one ' +
            'before a snapshot makes the loss permanent';
      this.#host.logger.log('error', text, { error: loggable(thrown) });
    } else if (this.#host.logger.isEnabled('debug')) {
      this.#host.logger.log('debug', `${name} threw`, { error: loggable(thrown) });
    }
  }

  /** Throws StateVersionError, and in a trial DatabaseFullError. */
  #migrate(program: Program, isTrial: boolean): void {
    const { version } = program;
    const state = this.#host.state();
    const steps = migrations(this.#newest, state.version, version).flatMap(
      ({ migrate }) => migrate ?? [],
    );
    try {
      state.migrate(steps, isTrial, program);
    } catch (thrown) {
      if (isTrial && thrown instanceof DatabaseFullError) {
        this.#host.logger.log('error', thrown.message);
        throw thrown;
      }
      const error = loggable(thrown);
      const what = `the migration to version ${version} failed`;
      this.#host.logger.log('error', what, { error });
      const next = isTrial
        ? 'Correct "migrate" and restart all servers, or correct the data, or roll back'
        : 'Correct "migrate", and restart this server';
      throw new StateVersionError(`${what}: ${error.name}: ${error.message}. ${next}`);
    }
  }
}
