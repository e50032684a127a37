import { readFileSync } from 'node:fs';
import type { StoryName } from '../sim/stories/stories.js';

/** Replaces `from`, which must occur exactly once in a source file, with `to`. */
export interface Edit {
  /** Path below `src/`. */
  readonly source: string;
  readonly from: string;
  readonly to: string;
}

/** A deliberate bug that the simulator must find. It is applied to a copy of the code. */
export interface Mutant extends Edit {
  readonly title: string;
  /** What a user would see. */
  readonly consequence: string;
  /** The story that must find it, for a bug that the general scenarios do not reach. */
  readonly story?: StoryName;
  /** Further edits, for a rule that the code enforces in more than one place. */
  readonly also?: readonly Edit[];
}

const SOURCES = new URL('../../src/', import.meta.url);

/** Applies one edit. Throws when `from` does not occur exactly once. */
export function applyEdit(text: string, { source, from, to }: Edit): string {
  const parts = text.split(from);
  if (parts.length !== 2) {
    throw new Error(`${source} contains this ${parts.length - 1} times, not once: ${from}`);
  }
  return parts.join(to);
}

/** The text of each source file that the mutant changes, by its path below `src/`. */
export function mutatedSources(mutant: Mutant): Map<string, string> {
  const sources = new Map<string, string>();
  for (const edit of [mutant, ...(mutant.also ?? [])]) {
    const text = sources.get(edit.source) ?? readFileSync(new URL(edit.source, SOURCES), 'utf8');
    sources.set(edit.source, applyEdit(text, edit));
  }
  return sources;
}
