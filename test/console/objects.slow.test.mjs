/** The web console in Chromium: the daily work on objects. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { startObjectStore } from 'kontiki-objectstore';
import { MARKUP, open, options, useBrowser } from './console-window.mjs';

useBrowser();

const LIMITED = { accessKeyId: 'limited', secretAccessKey: 'secret-of-limited' };
const SCRIPT = '<script>alert(1)</script>';
const SVG = `<svg xmlns="http://www.w3.org/2000/svg" width="90" height="90">
  <circle r="80"/>${SCRIPT}</svg>`;
const Statement = [
  { Effect: 'Allow', Action: 's3:*', Resource: 'arn:aws:s3:::files/home/*' },
  {
    Effect: 'Allow',
    Action: 's3:ListBucket',
    Resource: 'arn:aws:s3:::files',
    Condition: { StringLike: { 's3:prefix': 'home/*' } },
  },
];

async function begin(t, who) {
  const declarations = {
    policies: { home: { Version: '2012-10-17', Statement } },
    users: [{ name: 'limited', secret: LIMITED.secretAccessKey, policies: ['home'] }],
    buckets: [{ name: 'files', objectLock: {} }],
  };
  const store = await startObjectStore({ console: { port: 0 }, declarations });
  t.after(() => store.close());
  const window = await open(t, `${store.node.consoleUrl}/#/browse?bucket=files&prefix=home/`);
  await window.logIn(who === 'limited user' ? LIMITED : store.config.credentials);
  const show = async (name, bytes, contentType) => {
    await store.client.put('files', `home/${name}`, bytes, { contentType });
    await window.page.goto(`${store.node.consoleUrl}/#/object?bucket=files&key=home/${name}`);
    await window.role('heading', name).waitFor();
  };
  const inspect = (name) => window.inspect(`${name}-${who[0]}`);
  return {
    ...window,
    inspect,
    show,
    client: store.client,
    press: (name) => window.role('button', name).click(),
  };
}

async function addFolders(t, { page, press, see, submit, inspect }) {
  const folder = mkdtempSync(`${tmpdir()}/kontiki-upload-`);
  t.after(() => rmSync(folder, { recursive: true }));
  mkdirSync(`${folder}/trip/day`, { recursive: true });
  for (const name of ['a.txt', 'day/b.txt']) writeFileSync(`${folder}/trip/${name}`, name);
  await press('New folder');
  await page.getByRole('textbox', { name: 'Name', exact: true }).fill(MARKUP);
  await submit();
  for (const isAgain of [false, true]) {
    const [chooser] = await Promise.all([
      page.waitForEvent('filechooser'),
      press('Upload a folder'),
    ]);
    await chooser.setFiles(`${folder}/trip`);
    if (isAgain) {
      await see('Replace all');
      await inspect('uploads');
      await press('Replace all');
    }
    await see('2 of 2 uploaded');
  }
  await press('Close the uploads');
}

async function useSelection({ page, press, see, submit, inspect, client }) {
  await page.getByLabel('Select this page').check();
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    press('Download 2 selected'),
  ]);
  assert.equal(download.suggestedFilename(), 'home.zip');
  assert.equal(
    `${execFileSync('unzip', ['-p', await download.path(), 'trip/*'])}`,
    'a.txtday/b.txt',
  );
  await press('Delete 2 selected');
  await see('“Show deleted” lets you undelete');
  await inspect('deletion');
  // The first step is held until the user has cancelled.
  await page.route(
    '**/api/store/objects',
    (route) =>
      page
        .getByLabel('Progress')
        .getByText('Cancel')
        .click()
        .then(() => route.continue()),
    { times: 1 },
  );
  await submit();
  await see('Cancelled: 1 deleted');
  await press('Delete trip/');
  await submit();
  await see('Finished: 2 deleted');
  await page.getByLabel('Show deleted').check();
  await page.getByRole('link', { name: 'trip/' }).click();
  await page.getByLabel('Select a.txt').check();
  await inspect('deleted');
  assert.equal(await page.getByText('Finished: 2 deleted').count(), 0);
  for (const [name, key] of [
    ['1 selected', 'a.txt'],
    ['day/', 'day/b.txt'],
  ]) {
    await press(`Undelete ${name}`);
    await submit();
    await see('Finished: 1 undeleted');
    assert.equal(`${await client.getBytes('files', `home/trip/${key}`)}`, key);
    await press('Close the progress');
  }
}

async function editObject({ page, press, see, submit, inspect, show, client }) {
  await client.put('files', 'home/note.txt', 'the first text');
  await show('note.txt', 'the second text');
  await press('Restore note.txt');
  await submit();
  await see('the first text');
  await press('Edit tags');
  await page.getByLabel('Name 1').fill('team');
  await page.getByLabel('Value 1').fill(MARKUP);
  await press('Add a tag');
  await inspect('tags');
  await submit();
  await see('Tag: team');
  await press('Edit retention');
  await page.getByLabel('Until').fill('2098-01-01T10:00');
  await submit();
  await see('in governance mode');
  await press('Edit retention');
  await page.getByLabel('Mode').selectOption('COMPLIANCE');
  await page.getByLabel('Bypass').check();
  await inspect('retention');
  await press('Save');
  await page.getByLabel('I understand this').check();
  await submit();
  await see('in compliance mode');
  await press('Edit legal hold');
  await page.getByLabel('Nobody may').check();
  await submit();
  const { tags, lock } = await client.head('files', 'home/note.txt');
  const retention = { mode: 'COMPLIANCE', untilMs: Date.parse('2098-01-01T10:00') };
  assert.deepEqual([tags, lock], [[['team', MARKUP]], { retention, hasLegalHold: true }]);
  await inspect('object');
}

/** Runs in the page. */
async function recordVideo() {
  const canvas = document.createElement('canvas');
  const painter = canvas.getContext('2d');
  const timer = setInterval(() => painter.fillRect(0, 0, 90, 90), 20);
  const recorder = new MediaRecorder(canvas.captureStream());
  const parts = [];
  recorder.ondataavailable = ({ data }) =>
    data.size > 0 && parts.push(data) === 3 && recorder.stop();
  recorder.start(100);
  await new Promise((resolve) => recorder.addEventListener('stop', resolve));
  clearInterval(timer);
  return [...new Uint8Array(await new Blob(parts).arrayBuffer())];
}

async function preview({ page, see, show, inspect }) {
  const has = (tag, check) =>
    page.waitForFunction(
      ([one, name]) => document.querySelector(`.preview ${one}`)?.[name] > 0,
      [tag, check],
    );
  await show(
    'picture',
    readFileSync(new URL('../../docs/console.png', import.meta.url)),
    'image/png',
  );
  await has('img', 'naturalWidth');
  await inspect('picture');
  await show('film.webm', Buffer.from(await page.evaluate(recordVideo)));
  await has('video', 'videoWidth');
  // The header of 6 MiB of sound, which the browser gets in more than one range.
  const header = 'UklGRiQAYABXQVZFZm10IBAAAAABAAEAQB8AAEAfAAABAAgAZGF0YQAAYAA=';
  await show(
    'sound.wav',
    Buffer.concat([Buffer.from(header, 'base64'), Buffer.alloc(6 << 20, 128)]),
  );
  await has('audio', 'duration');
  await page
    .locator('audio')
    .evaluate(
      (audio) => new Promise((onseeked) => Object.assign(audio, { onseeked, currentTime: 780 })),
    );
  for (const [name, bytes, result] of [
    ['paper.pdf', await page.pdf(), '#pagelength:text-matches("[1-9]")'],
    ['false.pdf', SCRIPT, 'text=Failed to load'],
  ]) {
    const [viewer] = await Promise.all([
      page.waitForEvent('framenavigated', (frame) => frame.url().startsWith('chrome-extension:')),
      show(name, bytes, 'text/html'),
    ]);
    await viewer.locator(result).waitFor({ state: 'attached' });
    await inspect(name);
  }
  await show('page.html', SCRIPT + MARKUP, 'text/html');
  await see(SCRIPT + MARKUP);
  await show('false.png', SCRIPT, 'text/html');
  await see('This browser cannot show it');
  await show('drawing.svg', SVG, 'image/svg+xml');
  await has('img', 'naturalWidth');
  await Promise.all([
    page.waitForEvent('download'),
    page.locator('.preview img').evaluate(({ src }) => location.assign(src)),
  ]);
}

for (const who of ['administrator', 'limited user']) {
  test(`the ${who} works on folders, versions, tags and locks`, options, async (t) => {
    const window = await begin(t, who);
    await addFolders(t, window);
    await useSelection(window);
    await editObject(window);
    assert.deepEqual(window.problems, []);
  });

  test(`the ${who} sees previews, in which nothing runs`, options, async (t) => {
    const window = await begin(t, who);
    await preview(window);
    assert.deepEqual(window.problems, []);
  });
}
