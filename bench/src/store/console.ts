/** `console`: the memory of a node and of Chromium, for a large folder and a large file. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ObjectStore } from 'kontiki-objectstore';
import { StoreCluster } from 'kontiki-objectstore/testing';
import { type Browser, chromium, type Page } from 'playwright-core';
import { figure, printTable, step } from './markdown.js';
import { inDirectory, requireFreeSpace } from './workspace.js';

const SAMPLE_MS = 500;
const CONSOLE_PORT_OFFSET = 8;

type Tasks = Record<string, () => Promise<unknown>>;
type Sizes = Readonly<Record<'objects' | 'files' | 'megabytes', number>>;

function megabytesOf(pid: number): number {
  try {
    const [, kibibytes = 0] =
      /^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
    return (Number(kibibytes) * 1024) / 1e6;
  } catch (error) {
    // The browser ends its helpers when they are idle.
    if (/ENOENT|ESRCH/.test(`${error}`)) return 0;
    throw error;
  }
}

async function measure(browser: Browser, nodePid: number, tasks: Tasks): Promise<string[][]> {
  const session = await browser.newBrowserCDPSession();
  const rows: string[][] = [];
  for (const [name, run] of Object.entries(tasks)) {
    const { processInfo } = await session.send('SystemInfo.getProcessInfo');
    let [ofNode, ofBrowser] = [0, 0];
    const sample = (): void => {
      ofNode = Math.max(ofNode, megabytesOf(nodePid));
      ofBrowser = Math.max(
        ofBrowser,
        processInfo.reduce((sum, { id }) => sum + megabytesOf(id), 0),
      );
    };
    const timer = setInterval(sample, SAMPLE_MS);
    await run().finally(() => clearInterval(timer));
    sample();
    rows.push([name, figure(ofNode), figure(ofBrowser)]);
    step(`${rows.at(-1)?.join('; ')}`);
  }
  return rows;
}

function tasksOf(page: Page, directory: string, { objects, files, megabytes }: Sizes): Tasks {
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const upload = async (button: string, path: string): Promise<void> => {
    const [chooser] = await Promise.all([page.waitForEvent('filechooser'), press(button)]);
    await chooser.setFiles(join(directory, path));
    await page.getByText(/^([\d,]+) of \1 uploaded/).waitFor();
    await press('Close the uploads');
  };
  const download = async (name: string, count: number, bytes: number): Promise<void> => {
    const [saved] = await Promise.all([page.waitForEvent('download'), press(`Download ${name}`)]);
    const totals = `${execFileSync('unzip', ['-Zt', await saved.path()])}`;
    assert.match(totals, new RegExp(`^${count} files?, ${bytes} bytes`));
    await saved.delete();
  };
  return {
    'open a bucket': () => page.getByRole('link', { name: 'many/' }).waitFor(),
    [`upload a file of ${megabytes} MB`]: () => upload('Upload a folder', 'large'),
    'download it in a ZIP': () => download('large/', 1, megabytes * 1e6),
    [`download a folder of ${objects} objects`]: () => download('many/', objects, 0),
    'delete it': async () => {
      await press('Delete many/');
      const dialog = page.getByRole('dialog');
      await dialog.waitFor();
      for (const box of await dialog.getByRole('checkbox').all()) await box.check();
      await dialog.locator('[type=submit]').click();
      await page.getByText(`Finished: ${objects.toLocaleString('en-US')} deleted`).waitFor();
    },
    [`upload a folder of ${files} files`]: () => upload('Upload a folder', 'small'),
  };
}

async function prepare(address: string, directory: string, sizes: Sizes): Promise<void> {
  requireFreeSpace(directory, 2e6 * sizes.megabytes);
  for (const name of ['large', 'small']) mkdirSync(join(directory, name));
  writeFileSync(join(directory, 'large/file'), '');
  truncateSync(join(directory, 'large/file'), sizes.megabytes * 1e6);
  for (let n = 0; n < sizes.files; n++) writeFileSync(join(directory, `small/${n}`), '');
  await using client = await ObjectStore.connect(address);
  let next = 0;
  const fill = async (): Promise<void> => {
    while (next < sizes.objects) await client.put('files', `many/object-${next++}`, '');
  };
  await Promise.all(Array.from({ length: 128 }, fill));
}

export function runConsole(args: readonly string[]): Promise<void> {
  const option = (text: string) => ({ type: 'string', default: text }) as const;
  const options = { objects: option('100000'), files: option('2000'), megabytes: option('5000') };
  const { objects, files, megabytes } = parseArgs({ args: [...args], options }).values;
  if (![objects, files, megabytes].every((text) => /^[1-9]\d*$/.test(text))) {
    throw new Error('--objects, --files and --megabytes take whole numbers from 1');
  }
  const sizes = { objects: +objects, files: +files, megabytes: +megabytes };
  return inDirectory(tmpdir(), async (parentDirectory) => {
    await using cluster = await StoreCluster.start({
      size: 1,
      parentDirectory,
      args: (_, port) => ['--bucket=files', `--console-port=${port + CONSOLE_PORT_OFFSET}`],
    });
    const { address, port, pid = -1 } = cluster.nodes[0] ?? assert.fail('the cluster has no node');
    await prepare(address, parentDirectory, sizes);
    const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
    await using browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
    const page = await browser.newPage();
    page.setDefaultTimeout(600_000);
    await page.goto(`http://127.0.0.1:${port + CONSOLE_PORT_OFFSET}/#/browse?bucket=files`);
    await page.getByLabel('Access key').fill(cluster.credentials.id);
    await page.getByLabel('Secret key').fill(cluster.credentials.secret);
    await page.keyboard.press('Enter');
    const rows = await measure(browser, pid, tasksOf(page, parentDirectory, sizes));
    printTable('Peak memory without mapped files, in MB.', ['task', 'node', 'browser'], rows);
  });
}
