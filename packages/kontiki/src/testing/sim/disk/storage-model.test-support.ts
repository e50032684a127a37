import type { TermIndex } from '../../../protocol/term-index.js';
import type { RaftLog } from '../../../storage/types.js';
import { check } from '../invariants/violation.js';

/** A monotonic value: a written value may be found later, and an acknowledged one must be. */
class Growing {
  readonly #name: string;
  #acknowledged = -1;
  #tried = -1;

  constructor(name: string) {
    this.#name = name;
  }

  get next(): number {
    return this.#tried + 1;
  }

  async write(value: number, write: (value: number) => Promise<void>): Promise<void> {
    this.#tried = Math.max(this.#tried, value);
    await write(value);
    this.#acknowledged = Math.max(this.#acknowledged, value);
  }

  /** A start found this value, so others may rely on it from now on. */
  found(value: number): void {
    check(value >= this.#acknowledged && value <= Math.max(0, this.#tried), 'I-3', () => {
      return `the ${this.#name} is ${value}, not ${this.#acknowledged} to ${this.#tried}`;
    });
    this.#acknowledged = Math.max(this.#acknowledged, value);
  }
}

/** A model of what a group's files must contain. */
export class StorageModel {
  readonly terms = new Growing('term');
  readonly configurations = new Growing('configuration');
  readonly snapshots = new Growing('snapshot');
  /** Terms of the entries that were handed to the log, the last one for each index. */
  readonly #terms = new Map<number, Set<number>>();
  /** The last entry that must be present. */
  #durable: TermIndex = { term: 0, index: -1 };
  #committed = -1;

  get committed(): number {
    return this.#committed;
  }

  /** Commits everything that is durable and returns the commit index. */
  commit(): number {
    this.#committed = Math.max(this.#committed, this.#durable.index);
    return this.#committed;
  }

  tried({ term, index }: TermIndex): void {
    const terms = this.#terms.get(index);
    if (terms === undefined) this.#terms.set(index, new Set([term]));
    else terms.add(term);
  }

  flushed(flushed: TermIndex): void {
    if (flushed.index > this.#durable.index) this.#durable = flushed;
  }

  /** A crash may or may not undo the truncation. */
  truncated(index: number): void {
    if (index <= this.#durable.index) this.#durable = { term: 0, index: index - 1 };
  }

  installed(index: number): void {
    this.#durable = { term: 0, index };
    this.#committed = index;
  }

  /** A start found this log, and all of it counts as durable from now on. */
  opened(log: RaftLog, snapshotIndex: number): void {
    const { term, index } = this.#durable;
    const found = Math.max(log.lastIndex, snapshotIndex);
    check(found >= index, 'I-3', () => `the log ends at ${found}, ${index} was durable`);
    check(log.startIndex <= snapshotIndex + 1, 'I-3', () => {
      return `the log begins at ${log.startIndex}, the snapshot is at ${snapshotIndex}`;
    });
    if (term > 0 && index > snapshotIndex) {
      const other = log.termAt(index);
      check(other === term, 'I-3', () => `entry ${index} is of ${other}, ${term} was durable`);
    }
    for (let at = log.startIndex; at <= log.lastIndex; at++) {
      const one = log.termAt(at) ?? -1;
      check(this.#terms.get(at)?.has(one) === true, 'I-5', () => `nobody wrote (${one}, ${at})`);
    }
    this.#durable = log.lastTermIndex ?? { term: 0, index: found };
    if (this.#durable.index < found) this.#durable = { term: 0, index: found };
    this.#committed = Math.max(this.#committed, snapshotIndex);
  }
}
