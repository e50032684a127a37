import type { LogEntry } from '#src/proto/wire/types.js';
import type { RaftConfiguration } from '#src/protocol/configuration.js';
import type { RaftPeer } from '#src/protocol/peer.js';
import type { RoleInfo } from '#src/protocol/requests.js';
import type { TermIndex } from '#src/protocol/term-index.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

/** Records its calls in order, as `name details`. */
export class EventfulStateMachine extends RecordingStateMachine {
  readonly events_: string[] = [];
  /** Makes every event method throw, except those that apply entries. */
  isFaulty = false;

  /** The events that start with one of the names. */
  named(...names: readonly string[]): string[] {
    return this.events_.filter((event) => names.includes(event.split(' ')[0] ?? ''));
  }

  has(pattern: RegExp): boolean {
    return this.events_.some((event) => pattern.test(event));
  }

  #note(...words: readonly (string | number | undefined)[]): void {
    this.events_.push(words.join(' '));
  }

  #noteEvent(...words: readonly (string | number | undefined)[]): void {
    this.#note(...words);
    if (this.isFaulty) throw new RangeError('an event method throws');
  }

  override startTransaction(context: TransactionContext): void {
    this.#note('startTransaction', text(context.logData));
  }

  override preAppendTransaction(context: TransactionContext): void {
    this.#note('preAppend', text(context.logData));
  }

  override cancelTransaction(context: TransactionContext): void {
    this.#note('cancel', text(context.logData));
  }

  override applyTransactionSerial(context: TransactionContext): void {
    this.#note('applySerial', text(context.logData));
    super.applyTransactionSerial(context);
  }

  override applyTransaction(context: TransactionContext) {
    this.#note('apply', text(context.logData));
    return super.applyTransaction(context);
  }

  override async takeSnapshot(): Promise<number> {
    const index = await this.saveSnapshot(bytes(this.applied.join(',')));
    this.#note('snapshot', index);
    return index;
  }

  override close(): void {
    this.#note('close');
  }

  protected override restore(content: Uint8Array): void {
    this.applied.splice(0, this.applied.length, ...text(content).split(','));
  }

  override notifyTermIndexUpdated(term: number, index: number): void {
    // The base class calls this for writes, too.
    if (this.events_.at(-1)?.startsWith('applySerial') !== true) this.#note('updated', index);
    super.notifyTermIndexUpdated(term, index);
  }

  notifyConfigurationChanged(term: number, index: number, conf: RaftConfiguration): void {
    const ids = conf.cur.voters.map(({ id }) => id).join();
    // The term 0 marks a configuration that came with a snapshot, and is not applied from the log.
    const name = term === 0 ? 'bundled' : 'configuration';
    this.#note(name, index, ids, conf.old === undefined ? 'stable' : 'joint');
  }

  notifyLeaderChanged(memberId: string, leaderId: string): void {
    this.#noteEvent('leader', leaderId, memberId.startsWith(`${leaderId}@`) ? 'self' : '');
  }

  notifyLeaderReady(): void {
    this.#noteEvent('ready');
  }

  notifyNotLeader(pending: readonly TransactionContext[]): void {
    this.#noteEvent('notLeader', ...pending.map(({ logData }) => text(logData)));
  }

  notifyExtendedNoLeader(roleInfo: RoleInfo): void {
    this.#noteEvent('noLeader', roleInfo.self.id);
  }

  notifyFollowerSlowness(roleInfo: RoleInfo, peer: RaftPeer): void {
    this.#noteEvent('slow', roleInfo.self.id, peer.id);
  }

  notifyLogFailed(cause: Error, entry: LogEntry | undefined): void {
    this.#noteEvent('logFailed', cause.name, entry?.index);
  }

  notifySnapshotInstalled(result: string, index: number, peer: RaftPeer): void {
    this.#noteEvent('installed', result, index, peer.id);
  }

  notifyInstallSnapshotFromLeader(
    _roleInfo: RoleInfo,
    first: TermIndex,
  ): Promise<TermIndex | undefined> {
    this.#note('fetch', first.index);
    return Promise.resolve(undefined);
  }

  notifyGroupRemove(): void {
    this.#noteEvent('removed');
  }

  notifyServerShutdown(roleInfo: RoleInfo, allServers: boolean): void {
    this.#noteEvent('shutdown', roleInfo.self.id, String(allServers));
  }
}
