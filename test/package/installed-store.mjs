/** What users do with an installed object store, which they import by `name`. */
import assert from 'node:assert/strict';
import { readFileSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../../scripts/lib/files.mjs';
import { manifestOf } from '../../scripts/lib/workspaces.mjs';
import { NPM_OPTIONS, runIn } from './installation.mjs';

const TSC = join(REPOSITORY, 'node_modules/typescript/bin/tsc');
const STORE = manifestOf(join(REPOSITORY, 'packages/objectstore'));
/** Not among our development tools, which every installation from Git has to fetch. */
const RUNNERS = ['jest@30.5.2', 'vitest@4.1.12'];
const SDK = '@aws-sdk/client-s3';

const storeProgram = (name) => `import { startObjectStore } from '${name}';

await using store = await startObjectStore({ buckets: ['test'], console: { port: 0 } });
await store.client.put('test', 'key', 'stored');
const page: Response = await fetch(store.node.consoleUrl ?? '');
const refusal: Response = await fetch(\`\${store.endpoint}/test/key\`);
console.log(String(await store.client.getBytes('test', 'key')), page.status, refusal.status);
`;

/** Runs the command, and compiles and runs a program that starts a store with its console. */
export function useStore(folder, name) {
  const version = runIn(folder, 'npx', '--offline', 'kontiki-objectstore', '--version');
  assert.equal(version.trim(), STORE.version);
  writeFileSync(join(folder, 'store.mts'), storeProgram(name));
  const options = '--strict --module nodenext --target es2022 --types node'.split(' ');
  runIn(folder, process.execPath, TSC, ...options, 'store.mts');
  assert.equal(runIn(folder, process.execPath, 'store.mjs'), 'stored 200 403\n');
}

/** The body of a test. Its bytes, streams and options are objects of the runner's sandbox. */
const BODY = `async () => {
  const store = await startObjectStore({ buckets: ['test'], s3: { port: 0 } });
  const s3 = new S3Client(store.config);
  try {
    const Body = 'x'.repeat(3_000_000);
    await s3.send(new PutObjectCommand({ Bucket: 'test', Key: 'large', Body }));
    assert.equal(String(await store.client.getBytes('test', 'large')), Body);
    const bytes = Uint8Array.of(104, 105);
    const chunks = (async function* () { yield bytes; })();
    for (const body of ['hi', bytes, Buffer.from(bytes), chunks]) {
      await store.client.put('test', 'key', body, { metadata: { a: 'b' } });
      const reply = await s3.send(new GetObjectCommand({ Bucket: 'test', Key: 'key' }));
      assert.deepEqual([await reply.Body.transformToString(), reply.Metadata.a], ['hi', 'b']);
    }
    const error = await store.client.getBytes('test', 'missing').catch((thrown) => thrown);
    assert.equal(isStoreError(error, 'NoSuchKey'), true);
    assert.equal(typeof StoreCluster, 'function');
  } finally {
    s3.destroy();
    await store.close();
  }
}`;

const importsOf = (name) => [
  ['assert', 'node:assert/strict'],
  ['{ GetObjectCommand, PutObjectCommand, S3Client }', SDK],
  ['{ isStoreError, startObjectStore }', name],
  ['{ StoreCluster }', `${name}/testing`],
];

/** Runs a runner's command, which writes the report that Jest and Vitest have in common. */
function passedIn(folder, ...command) {
  runIn(folder, process.execPath, ...command, '--outputFile=report.json');
  return JSON.parse(readFileSync(join(folder, 'report.json'), 'utf8')).numPassedTests;
}

/** Jest without a configuration. It and the SDK are installed in the project `tools`. */
export function useJest(folder, name, tools = folder) {
  const requires = importsOf(name).map(([names, from]) => {
    const path = from === SDK ? join(tools, 'node_modules', SDK) : from;
    return `const ${names} = require(${JSON.stringify(path)});`;
  });
  writeFileSync(
    join(folder, 'jest.test.cjs'),
    `${requires.join('\n')}
test('a store serves S3', ${BODY}, 60_000);
test('fake timers do not stop it', async () => {
  jest.useFakeTimers();
  const store = await startObjectStore({ buckets: ['test'] });
  await expect(store.client.getBytes('test', 'missing')).rejects.toThrow(/missing/);
  await store.close();
}, 60_000);
`,
  );
  const jest = join(tools, 'node_modules/jest/bin/jest.js');
  assert.equal(passedIn(folder, jest, 'jest.test', '--json', '--cacheDirectory=.jest'), 2);
}

/** Installs the runners, and runs the same test in each. */
export function useTestRunners(folder, name) {
  // It links to the types of this repository, which npm would replace with the runners'.
  unlinkSync(join(folder, 'node_modules/@types'));
  runIn(
    folder,
    'npm',
    'install',
    ...NPM_OPTIONS,
    ...RUNNERS,
    `${SDK}@${STORE.devDependencies[SDK]}`,
  );
  useJest(folder, name);
  const write = (file, runner) => {
    const imports = [...importsOf(name), ['{ test }', runner]];
    const lines = imports.map(([names, from]) => `import ${names} from '${from}';`);
    const test = `test('a store serves S3', { timeout: 60_000 }, ${BODY});`;
    writeFileSync(join(folder, file), [...lines, test].join('\n'));
    return file;
  };
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', write('vitest.test.mjs', 'vitest')];
  assert.equal(passedIn(folder, ...vitest, '--reporter=json'), 1);
  const nodeTest = ['--test', '--test-reporter=tap', write('node.test.mjs', 'node:test')];
  assert.match(runIn(folder, process.execPath, ...nodeTest), /^# pass 1$/m);
}
