/** The latest lines of the audit log, in memory. */
import type { AuditClass, AuditLine } from '../../model/audit.js';

const MIB = 1024 * 1024;
const MAX_CHARACTERS: Readonly<Record<AuditClass, number>> = {
  deletion: 16 * MIB,
  change: 4 * MIB,
  failure: 2 * MIB,
  signIn: MIB,
  read: MIB,
};
/** Lines are forgotten a page at a time. */
const PAGE_CHARACTERS = 128 * 1024;

interface Page {
  readonly lines: string[];
  characters: number;
}

export class RecentLines {
  readonly #pages = new Map<AuditClass, Page[]>();
  readonly #hasForgotten = new Set<AuditClass>();

  add({ line, class: name }: AuditLine): void {
    const pages = this.#pages.get(name) ?? [];
    let page = pages[0];
    if (page === undefined || page.characters >= PAGE_CHARACTERS) {
      page = { lines: [], characters: 0 };
      let left = MAX_CHARACTERS[name];
      const kept = pages.filter(({ characters }) => {
        left -= characters;
        return left >= 0;
      });
      if (kept.length < pages.length) this.#hasForgotten.add(name);
      this.#pages.set(name, [page, ...kept]);
    }
    page.lines.push(line);
    page.characters += line.length;
  }

  /** The oldest line of a class, if earlier ones were forgotten. */
  firstAfterGap(name: AuditClass): string | undefined {
    return this.#hasForgotten.has(name) ? this.#pages.get(name)?.at(-1)?.lines[0] : undefined;
  }

  /** The lines of one class, in groups, newest first. */
  *of(name: AuditClass): Generator<string[]> {
    for (const { lines } of this.#pages.get(name) ?? []) yield lines.toReversed();
  }
}
