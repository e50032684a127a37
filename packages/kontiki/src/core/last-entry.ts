import type { TermIndex } from '../protocol/term-index.js';

/**
 * Negative when the candidate's log is newer. An absent entry counts as one of term 0 (spec:
 * consensus 2.5, Appendix A).
 */
export function compareLastEntries(
  own: TermIndex | undefined,
  candidate: TermIndex | undefined,
): number {
  const theirs = candidate?.term === 0 ? undefined : candidate;
  if (own === undefined || theirs === undefined) {
    return (own === undefined ? 0 : 1) - (theirs === undefined ? 0 : 1);
  }
  return own.term !== theirs.term ? own.term - theirs.term : own.index - theirs.index;
}
