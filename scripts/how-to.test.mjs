import { test } from 'node:test';
import { findFreePorts } from 'kontiki/testing';
import { followPage } from './lib/shell-page.mjs';

for (const page of [
  'membership.md',
  'tls.md',
  'backup.md',
  'lost-majority.md',
  'large-values.md',
  'data-streams.md',
]) {
  test(`${page} does what it says, typed by a reader`, async (t) => {
    const ports = await findFreePorts(6);
    await followPage(
      t,
      page,
      ports.map((port, i) => [`:700${i + 1}`, `:${port}`]),
    );
  });
}
