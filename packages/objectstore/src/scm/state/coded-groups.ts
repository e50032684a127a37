/** Counts coded containers by their condition. Most have the same, so `status` needs no walk. */
import type { CodedCondition, ContainerState } from './state.js';

/** Containers that would survive the same losses, and the sums of their sizes. */
export interface CodedGroup extends Omit<CodedCondition, 'builders'> {
  containers: number;
  /** Those that have blocks. */
  used: number;
  wholeBytes: number;
  storedBytes: number;
}

export function groupOf({ builders: _, ...condition }: CodedCondition): CodedGroup {
  return { ...condition, containers: 1, used: Number(condition.wholeBytes > 0) };
}

function keyOf({ survives, isCrowded, spreadsOver, neededNodes, neededZones }: CodedCondition) {
  const needed = `${neededNodes.map(({ ordinal }) => ordinal)} ${neededZones}`;
  return `${survives.nodes} ${survives.disks} ${isCrowded} ${spreadsOver} ${needed}`;
}

export class CodedGroups {
  readonly #groups = new Map<string, CodedGroup>();
  readonly #counted = new Map<ContainerState, CodedCondition>();

  values(): Iterable<Readonly<CodedGroup>> {
    return this.#groups.values();
  }

  /** Without a condition, the container no longer counts. */
  set(container: ContainerState, condition: CodedCondition | undefined): void {
    const before = this.#counted.get(container);
    if (before === condition) return;
    if (condition === undefined) this.#counted.delete(container);
    else this.#counted.set(container, condition);
    if (condition !== undefined) this.#count(condition, 1);
    if (before !== undefined) this.#count(before, -1);
  }

  #count(condition: CodedCondition, sign: 1 | -1): void {
    const key = keyOf(condition);
    const group = this.#groups.get(key);
    if (group === undefined) {
      this.#groups.set(key, groupOf(condition));
      return;
    }
    group.containers += sign;
    group.used += sign * Number(condition.wholeBytes > 0);
    group.wholeBytes += sign * condition.wholeBytes;
    group.storedBytes += sign * condition.storedBytes;
    if (group.containers === 0) this.#groups.delete(key);
  }
}
