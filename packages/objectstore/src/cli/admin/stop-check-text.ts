/** What `safe-to-stop` prints after one check. */
import type { StopCheck } from '../../client/status/stop-check.js';

interface Round {
  readonly node: string | undefined;
  readonly isLast: boolean;
  /** The reasons differ from those of the check before. */
  readonly hasNews: boolean;
}

const SINGLE_NODE =
  'A single node is never safe to stop, because S3 is down until it runs again. To restart or ' +
  'upgrade it, just stop it: that loses nothing. Do not wipe it.';

export function stopCheckLines(check: StopCheck, { node, isLast, hasNews }: Round): string[] {
  if (check.isSafe) return [`${node ?? 'Any one node'} may be stopped or wiped now.`];
  const reasons = hasNews ? check.reasons : [];
  const lines = reasons.map((reason) => `${isLast ? 'no' : 'not yet'}: ${reason}`);
  // Only a node that joins could end the wait, so the operator learns this at once.
  if (check.isSingleNode) return hasNews || isLast ? [...lines, SINGLE_NODE] : [];
  if (isLast)
    lines.push(`Do not stop or wipe ${node ?? 'a node'} now. \`status\` says what to do.`);
  return lines;
}
