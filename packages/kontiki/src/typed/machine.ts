import type { StateMachineBody } from '../proto/wire/types.js';
import { BaseStateMachine } from '../statemachine/base-state-machine.js';
import { digestChunks } from '../statemachine/digest-chunks.js';
import { OUTCOMES } from '../statemachine/outcomes.js';
import type {
  CodeInfo,
  SnapshotInfo,
  StateMachineDigestApi,
  TransactionContext,
} from '../statemachine/types.js';
import { describeEntry, Interpreter } from './interpreter.js';
import { outcomeHashOf } from './outcome-hash.js';
import { type Program, programAt } from './program.js';
import { readSnapshot, snapshotContent } from './snapshot-file.js';
import { MemoryState } from './state/memory-state.js';
import type { Capture } from './state/tokens.js';
import type { TypedMachineOptions } from './types.js';

function* textOf(version: number, capture: Capture | undefined): Generator<string> {
  yield String(version);
  for (let batch = capture?.nextBatch(); batch?.length; batch = capture?.nextBatch()) {
    // The digest must not depend on where a batch ends.
    yield `,${JSON.stringify(batch).slice(1, -1)}`;
  }
}

/** Runs a definition whose state is in memory, and in snapshot files. */
export class TypedStateMachine extends BaseStateMachine {
  readonly snapshotsByDefault = true;
  readonly codeInfo: CodeInfo;
  readonly digestApi: StateMachineDigestApi = {
    digest: (captured, signal) =>
      this.#state.captured(true, (capture) => {
        const text = textOf(this.#state.version, capture);
        captured();
        return digestChunks('typed-1', text, this.server.runtime.timers, signal);
      }),
  };
  readonly [OUTCOMES] = { lastHash: 0, coversChanges: false };
  readonly #newest: Program;
  readonly #interpreter: Interpreter;
  #state = new MemoryState();

  constructor(program: Program, { fileSystem, logger }: TypedMachineOptions) {
    super({ ...(fileSystem && { fs: fileSystem }), ...(logger && { logger }) });
    this.#newest = program;
    this.#interpreter = new Interpreter(program, {
      logger: this.logger,
      state: () => this.#state,
      server: () => this.server,
      appliedIndex: () => this.lastAppliedTermIndex.index,
    });
    this.codeInfo = this.#interpreter.codeInfo;
    // Fail now, not on every server at the first command.
    new MemoryState().create(program);
  }

  /** @internal */
  get migrationFailure(): string | undefined {
    return this.#interpreter.migrationFailure;
  }

  override startTransaction(context: TransactionContext): Promise<void> | void {
    return this.#interpreter.startTransaction(context);
  }

  applyTransaction(context: TransactionContext): Uint8Array {
    const reply = this.#interpreter.applyTransaction(context);
    this[OUTCOMES].lastHash = outcomeHashOf(reply, this.#newest.codec, 0);
    return reply;
  }

  query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    return this.#interpreter.query(message);
  }

  override takeSnapshot(captured?: () => void): Promise<number> {
    const { version, nowMs } = this.#state;
    const at = this.lastAppliedTermIndex;
    return this.#state.captured(false, (capture) => {
      captured?.();
      const { timers } = this.server.runtime;
      return this.saveSnapshot(
        snapshotContent({ version, nowMs }, capture, this.#newest.codec, timers),
        at,
      );
    });
  }

  override toStateMachineLogEntryString({ logData }: StateMachineBody): string {
    return describeEntry(logData);
  }

  protected override async loadSnapshot({ files: [file] }: SnapshotInfo): Promise<void> {
    if (file === undefined) return;
    const { version, nowMs, state } = await readSnapshot(this.fs, file, this.#newest.codec);
    if (version > 0) programAt(this.#newest, version);
    this.#state = new MemoryState(version, nowMs, state);
  }
}
