import { existsSync, readFileSync } from 'node:fs';

/** An application that bundles this package has no manifest of it. */
export function installedRelease(): string {
  const manifest = new URL('../../package.json', import.meta.url);
  if (!existsSync(manifest)) return 'unknown';
  return (JSON.parse(readFileSync(manifest, 'utf8')) as { version: string }).version;
}
