/** The last lines of `status`. */
import { foldEffects } from '../../client/status/causes.js';
import type { Finding } from '../../model/findings.js';
import { pathOfPage } from '../manual.js';

export function findingLines(findings: readonly Finding[]): string[] {
  if (findings.length === 0) return ['No problems found.'];
  // That page is generated, and has a heading for each code.
  const page = pathOfPage('findings.md');
  return foldEffects(findings).flatMap(({ severity, what, effects, next, code }) => [
    `${severity}: ${what}`,
    ...effects.map((effect) => `  effect: ${effect}`),
    `  next: ${next}`,
    // A node of an earlier release sends no code.
    ...(code === undefined ? [] : [`  see: ${page}#${code.toLowerCase()}`]),
  ]);
}
