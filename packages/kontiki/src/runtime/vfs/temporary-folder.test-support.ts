import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

/**
 * A folder that is removed when the test ends. Its files may still be open then, which can prevent
 * that on Windows. There the test runner removes it, after the process has ended.
 */
export async function temporaryFolder(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-test-'));
  if (process.platform !== 'win32') t.after(() => rm(folder, { recursive: true, force: true }));
  return folder;
}
