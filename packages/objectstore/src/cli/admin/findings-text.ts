/** The last lines of `status`. */
import { foldEffects } from '../../client/status/causes.js';
import type { Finding } from '../../model/findings.js';

/** The generated page that has a heading for each code. */
const FINDINGS_PAGE = 'docs/objectstore/findings.md';

export function findingLines(findings: readonly Finding[]): string[] {
  if (findings.length === 0) return ['No problems found.'];
  return foldEffects(findings).flatMap(({ severity, what, effects, next, code }) => [
    `${severity}: ${what}`,
    ...effects.map((effect) => `  effect: ${effect}`),
    `  next: ${next}`,
    // A node of an earlier release sends no code.
    ...(code === undefined ? [] : [`  see: ${FINDINGS_PAGE}#${code.toLowerCase()}`]),
  ]);
}
