/** The last lines of `status`. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { foldEffects } from '../../client/status/causes.js';
import type { Finding } from '../../model/findings.js';

/** The generated page that has a heading for each code. */
const FINDINGS_PAGE = 'docs/objectstore/findings.md';

/**
 * The manual is in the store's own package if that came from its tarball. In a checkout and in an
 * installation from Git it is two folders further up.
 */
function findPage(): string {
  const paths = ['../../../', '../../../../../'].map((root) =>
    fileURLToPath(new URL(root + FINDINGS_PAGE, import.meta.url)),
  );
  return paths.find((path) => existsSync(path)) ?? FINDINGS_PAGE;
}

export function findingLines(findings: readonly Finding[]): string[] {
  if (findings.length === 0) return ['No problems found.'];
  const page = findPage();
  return foldEffects(findings).flatMap(({ severity, what, effects, next, code }) => [
    `${severity}: ${what}`,
    ...effects.map((effect) => `  effect: ${effect}`),
    `  next: ${next}`,
    // A node of an earlier release sends no code.
    ...(code === undefined ? [] : [`  see: ${page}#${code.toLowerCase()}`]),
  ]);
}
