/** The guides to starting and using the object store. Each passes by not throwing. */
import { test } from 'node:test';
import { followPage, followTexts } from './lib/shell-page.mjs';

for (const page of [
  'objectstore/install.md',
  'objectstore/quick-start.md',
  'objectstore/s3-clients.md',
  'objectstore/files.md',
  'objectstore/access.md',
  'objectstore/versions.md',
  'objectstore/snapshots.md',
  'objectstore/lock.md',
  'objectstore/encryption.md',
  'objectstore/events.md',
  'objectstore/audit-log.md',
  'objectstore/testing.md',
  'objectstore/client.md',
  'objectstore/mc-admin.md',
  'objectstore/keep-a-copy.md',
  'objectstore/after-a-fire.md',
  'objectstore/go-back-in-time.md',
  'objectstore/standby.md',
]) {
  test(`${page} does what it says, typed by a reader`, (t) => followPage(t, page));
}

test('the export that a start prints for a preset key never sets an empty secret', (t) => {
  const page = `
<!-- terminal: store -->
\`\`\`sh
KONTIKI_ACCESS_KEY=my-key KONTIKI_SECRET_KEY=my-secret kontiki-objectstore start > log
\`\`\`
<!-- repeat -->
\`\`\`sh
grep export log > line
\`\`\`
\`\`\`sh
bash line || echo refused
KONTIKI_SECRET_KEY=my-secret bash -c '. ./line; echo "it is $AWS_SECRET_ACCESS_KEY"'
\`\`\`
\`\`\`text
… KONTIKI_SECRET_KEY: set it to the secret of this key
refused
it is my-secret
\`\`\`
`;
  return followTexts(t, [['the welcome', page]]);
});

test('the commands on a user say which keys they do not limit', (t) => {
  const page = `
<!-- terminal: store -->
\`\`\`sh
kontiki-objectstore start
\`\`\`
\`\`\`text
The object store is ready.
\`\`\`
\`\`\`sh
kontiki-objectstore key create editor --id earlier > secret
echo my-secret > secret
kontiki-objectstore user set editor --secret-file secret > log 2>&1
kontiki-objectstore key create --id editor --replace || kontiki-objectstore user remove editor
\`\`\`
\`\`\`text
…the key editor is limited to the rights of editor: name its user
…the key earlier is not bound to editor…
removed editor
\`\`\`
`;
  return followTexts(t, [['users', page]]);
});
