/** `npm run bench -- aged`; see `bench/README.md`. It exits with 1 if a row has failed. */

import { statSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { shellWord } from '#src/cli/node/run-node.js';
import { messageOf } from '#src/model/errors.js';
import { policyForDrives } from '#src/node/config/default-policy.js';
import { print, runCommand, testCommand, wholeNumber } from '../chaos/shared.js';
import { BUCKET } from '../drives/machine.js';
import { type Drive, DriveBed } from '../drives/shared.js';
import { AgedNode } from './aged-node.js';
import { measureCluster } from './cluster.js';
import { generateStore } from './generate.js';
import { getsBesideTasks } from './gets.js';
import { putsOfKontiki, putsOfMinio } from './puts.js';
import { ROWS } from './rows.js';
import { objectsIn, type Shape, shapeOf, sum } from './shape.js';
import { rebuildOfSwappedDrive } from './swap.js';
import { type Figures, tableOf } from './table.js';

const DEFAULT_NAMES = [...Object.keys(ROWS), 'puts'];
const NAMES = [...DEFAULT_NAMES, 'gets', 'swap', 'cluster'];
const OBJECTS_PER_CONTAINER = 50;
const FACTOR = 10;
/** Each of the ten prefixes of the smaller store needs a container. */
const MIN_CONTAINERS = 10 * FACTOR;
const DRIVE = { sizeBytes: 2 ** 38 };

const count = (flag: string, description: string, min: number, otherwise?: number) =>
  wholeNumber(`${flag} <number>`, description, { min, otherwise });

const options = testCommand('bench', 'The costs of a large store, and of a tenth of it.')
  .usage('aged [options]')
  .addOption(count('--objects', 'in the larger store', 1, 50_000))
  .addOption(count('--containers', `by default one for ${OBJECTS_PER_CONTAINER} objects`, 1))
  .addOption(count('--drives', 'of the node', 2, 4).conflicts('write'))
  .addOption(count('--seconds', 'how long a lasting state is watched', 1, 10).conflicts('write'))
  .option('--rows <names>', `separated by commas: ${NAMES.join(', ')}`)
  .option('--minio <program>', 'for the row puts; by default that of `npm run bench -- s3`')
  .option('--directory <folder>', 'for the images of the drives', tmpdir())
  .option('--write <folders...>', 'only write the larger store, to an empty folder for each drive')
  .parse()
  .opts();

const failures: string[] = [];
const describe = (shape: Shape): string =>
  `${objectsIn(shape).toLocaleString('en-US')} objects, ` +
  `${shape.containers.toLocaleString('en-US')} containers`;

/** A failure costs only its own figures. */
async function attempt(what: string, measure: () => Promise<Figures>): Promise<Figures> {
  console.error(`${Math.round(process.uptime())} s: ${what}`);
  const figures = await measure().catch((error) => {
    failures.push(`${what}: ${messageOf(error)}`);
    console.error(`  failed: ${messageOf(error)}`);
    return {};
  });
  // A large run takes long, and may be ended early.
  if (what in ROWS) console.error(`  ${JSON.stringify(figures)}`);
  return figures;
}

async function onDrives(what: string, measure: (drives: Drive[]) => Promise<Figures>) {
  using bed = new DriveBed(options.directory);
  return await attempt(what, async () => measure(bed.addMany(options.drives, DRIVE)));
}

function measureStore(shape: Shape, names: readonly string[]): Promise<Figures> {
  return onDrives(`writing ${describe(shape)}`, async (drives) => {
    await using node = await AgedNode.on(drives);
    await generateStore(node.machine.disks, shape);
    const subject = { node, shape, seconds: options.seconds };
    const figures: Figures = {};
    for (const [name, row] of Object.entries(ROWS)) {
      if (names.includes(name)) Object.assign(figures, await attempt(name, () => row(subject)));
    }
    return figures;
  });
}

async function printPuts(): Promise<void> {
  const { seconds, minio } = options;
  const own = await onDrives('puts', (drives) => putsOfKontiki(drives, seconds));
  const other = minio && (await onDrives('MinIO', (all) => putsOfMinio(all, seconds, minio)));
  print('\nOn the model of hard drives. Rates follow from the busy time of the busiest drive.\n');
  print(tableOf(['MinIO', 'Kontiki'], other ?? {}, own));
  if (!minio) print('\nFor MinIO, give --minio, or let `npm run bench -- s3` install it.');
}

async function printGets(drives: Drive[]): Promise<Figures> {
  const [alone, together] = await getsBesideTasks(drives, options.seconds);
  print(`\nOn the model of hard drives.\n\n${tableOf(['alone', 'together'], alone, together)}`);
  return together;
}

async function printSwap(drives: Drive[]): Promise<Figures> {
  const figures = await rebuildOfSwappedDrive(drives, options.seconds);
  print('\nOn the model of hard drives, whose sequential rate is 191 MiB/s.\n');
  for (const [name, value] of Object.entries(figures)) print(`${name}: ${value?.toFixed(1)}`);
  return figures;
}

function checkOptions(shape: Shape, names: readonly string[]): void {
  const statOf = (path: string) => statSync(path, { throwIfNoEntry: false });
  const unknown = names.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) {
    throw new RangeError(`--rows takes ${NAMES.join(', ')}, not "${unknown}"`);
  }
  if (shape.containers < MIN_CONTAINERS) {
    const next = 'Raise --objects or --containers';
    throw new RangeError(`a measurement needs at least ${MIN_CONTAINERS} containers. ${next}`);
  }
  if (!statOf(options.directory)?.isDirectory()) {
    throw new RangeError(`--directory must name a folder, and ${options.directory} is none`);
  }
  if (options.minio !== undefined && !statOf(options.minio)?.isFile()) {
    throw new RangeError(`--minio must name MinIO's program, and ${options.minio} is no file`);
  }
}

runCommand('aged', async () => {
  // npm runs a script in the root, but a relative path means the folder in which it was typed.
  process.chdir(process.env['INIT_CWD'] ?? '.');
  const { objects, containers = Math.ceil(objects / OBJECTS_PER_CONTAINER), drives } = options;
  const large = shapeOf(objects, containers);
  if (options.write !== undefined) {
    if (options.rows !== undefined) throw new RangeError('--write measures nothing: omit --rows');
    await generateStore(options.write, large);
    const gigabytes = ((containers * sum(large.sizes)) / 1e9).toFixed(1);
    print(`The bucket ${BUCKET} has ${describe(large)} and ${gigabytes} GB. To serve it, run:`);
    const disks = options.write.map((folder: string) => `--disk ${shellWord(resolve(folder))}`);
    print(`kontiki-objectstore start ${disks.join(' ')}`);
    return true;
  }
  const names: string[] = options.rows?.split(',') ?? DEFAULT_NAMES;
  checkOptions(large, names);
  const machine = `${availableParallelism()} cores, Node ${process.version}`;
  print(`${drives} drives with ${policyForDrives(drives)}, ${machine}.`);
  const small = { ...large, containers: Math.round(containers / FACTOR) };
  const compare = async (measure: (shape: Shape) => Promise<Figures>): Promise<void> =>
    print(`\n${tableOf([small, large].map(describe), await measure(small), await measure(large))}`);
  if (names.some((name) => name in ROWS)) await compare((shape) => measureStore(shape, names));
  if (names.includes('cluster')) {
    print('\nThree nodes with one folder each. A cost is that of the node with the highest.');
    await compare((shape) =>
      attempt(describe(shape), () => measureCluster(options.directory, shape, options.seconds)),
    );
  }
  if (names.includes('gets')) await onDrives('gets', printGets);
  if (names.includes('swap')) await onDrives('swap', printSwap);
  if (names.includes('puts')) await printPuts();
  for (const failure of failures) print(`\nFailed: ${failure}`);
  return failures.length === 0;
});
