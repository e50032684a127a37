/**
 * The containers by id. Millions of objects would stop the process for a second whenever the
 * garbage collector visits them. So a container about which there is nothing to say but its row is
 * *packed* into a few words, and becomes an object again when it is asked for.
 */
import { IdMap } from './id-map.js';
import { Names } from './names.js';
import type { ContainerRow } from './rows.js';
import type { ContainerState, NodeState } from './state.js';

export const NOBODY: readonly NodeState[] = [];

const PAGE_IDS = 256;
const [ORIGIN, MEMBER_COUNT, LAST_DELETION, KEPT_AFTER, ZONE, WORDS] = [0, 1, 2, 3, 4, 5];
const ABSENT = 2 ** 32 - 1;
/** No audit has this id, so a late result finds nothing to change. */
const NO_AUDIT = -1;

/** The words of consecutive ids. It stands in the map for each of them that is packed. */
class Page {
  readonly words = new Uint32Array(PAGE_IDS * WORDS);
  packedCount = 0;
}

export function newContainer(row: ContainerRow, sinceMs: number, auditId: number): ContainerState {
  return {
    row,
    sinceMs,
    health: 'healthy',
    holders: NOBODY,
    isCorrupt: false,
    soleZone: undefined,
    survivors: undefined,
    coding: undefined,
    auditId,
    audit: undefined,
  };
}

/** Whether the words can hold all of the row. */
export function isPlain(row: ContainerRow): boolean {
  const { state, droppedDeletion, lastDeletion, pendingBlocks, forced, needsAudit } = row;
  const isDone = droppedDeletion === lastDeletion && pendingBlocks === 0 && lastDeletion < ABSENT;
  if ((row.policy ?? row.layout ?? row.plan) !== undefined) return false;
  return state === 'closed' && isDone && forced === undefined && needsAudit === undefined;
}

export class ContainerTable {
  readonly #entries = new IdMap<ContainerState | Page>();
  readonly #pages = new Map<number, Page>();
  readonly #names = new Names();
  /** The objects that `pack` looks at next. */
  #candidates: ContainerState[] = [];

  get size(): number {
    return this.#entries.size;
  }

  has(id: number): boolean {
    return this.#entries.has(id);
  }

  /** It gives the same object each time, until the next `pack`. */
  get(id: number): ContainerState | undefined {
    const entry = this.#entries.get(id);
    return entry instanceof Page ? this.#unpack(id, entry) : entry;
  }

  /** The pipeline that made it. This and `isClosed` unpack nothing. */
  originOf(id: number): string | undefined {
    const entry = this.#entries.get(id);
    if (!(entry instanceof Page)) return entry?.row.pipelineId;
    return this.#names.nameOf(entry.words[offsetOf(id) + ORIGIN] ?? 0);
  }

  isClosed(id: number): boolean {
    const entry = this.#entries.get(id);
    return entry instanceof Page || entry?.row.state === 'closed';
  }

  ids(after?: number): Generator<number, void> {
    return this.#entries.keys(after);
  }

  *values(after?: number): Generator<ContainerState, void> {
    for (const id of this.ids(after)) yield this.get(id) as ContainerState;
  }

  add(container: ContainerState): void {
    this.#entries.set(container.row.id, container);
  }

  /** Adds a healthy container, whose row must be plain, in its packed form. */
  addPacked(row: ContainerRow, soleZone?: string): void {
    const number = Math.floor(row.id / PAGE_IDS);
    let page = this.#pages.get(number);
    if (page === undefined) {
      page = new Page();
      this.#pages.set(number, page);
    }
    const { words } = page;
    const at = offsetOf(row.id);
    words[at + ORIGIN] = this.#names.numberOf(row.pipelineId);
    words[at + MEMBER_COUNT] = row.memberCount;
    words[at + LAST_DELETION] = row.lastDeletion;
    words[at + KEPT_AFTER] = row.keptAfter ?? ABSENT;
    words[at + ZONE] = this.#names.numberOf(soleZone);
    page.packedCount++;
    this.#entries.set(row.id, page);
  }

  delete({ row }: ContainerState): void {
    this.#entries.delete(row.id);
  }

  /** Has the next `pack` look at it. */
  offer(container: ContainerState): void {
    this.#candidates.push(container);
  }

  /**
   * Packs those that were offered or unpacked, unless they have changed state after `notAfterMs`,
   * which are kept for the next time. Nobody may hold an object for which `isHeld` is false.
   */
  pack(notAfterMs: number, isHeld: (id: number) => boolean): void {
    const recent = new Set<ContainerState>();
    for (const container of this.#candidates) {
      const { row, health, survivors, sinceMs } = container;
      if (this.#entries.get(row.id) !== container || isHeld(row.id)) continue;
      if (health !== 'healthy' || survivors !== undefined || !isPlain(row)) continue;
      if (sinceMs > Math.max(0, notAfterMs)) recent.add(container);
      else this.addPacked(row, container.soleZone);
    }
    this.#candidates = [...recent];
  }

  #unpack(id: number, page: Page): ContainerState {
    const word = (field: number): number => page.words[offsetOf(id) + field] ?? 0;
    const row: { -readonly [Field in keyof ContainerRow]: ContainerRow[Field] } = {
      id,
      state: 'closed',
      pipelineId: this.#names.nameOf(word(ORIGIN)) ?? '',
      memberCount: word(MEMBER_COUNT),
      droppedDeletion: word(LAST_DELETION),
      lastDeletion: word(LAST_DELETION),
      pendingBlocks: 0,
    };
    if (word(KEPT_AFTER) !== ABSENT) row.keptAfter = word(KEPT_AFTER);
    const container = newContainer(row, 0, NO_AUDIT);
    container.soleZone = this.#names.nameOf(word(ZONE));
    if (--page.packedCount === 0) this.#pages.delete(Math.floor(id / PAGE_IDS));
    this.add(container);
    this.offer(container);
    return container;
  }
}

const offsetOf = (id: number): number => (id % PAGE_IDS) * WORDS;
