/**
 * Generates the code of our `.proto` files, those of the wire protocol, the examples, the recipes
 * and the object store, the WebAssembly kernels of Reed-Solomon and MD5, the reference pages
 * in `docs`, the list of what the object store stores, and the fields of the
 * root `package.json` that mirror the library.
 * Works without a network: the plugin and the assembler are dev dependencies.
 *
 *   node scripts/generate.mjs             writes
 *   node scripts/generate.mjs --check     compares, and fails when the generated files are out of
 *   step
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { cp, mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { listFiles, REPOSITORY, report, rootArgument } from './lib/files.mjs';
import { generateKernels } from './lib/kernels.mjs';
import { generateReference } from './lib/reference.mjs';
import { generateManifests } from './lib/root-manifest.mjs';
import { generateStoredFields } from './lib/stored-fields.mjs';

/**
 * Where `.proto` files are, each with its own template, and where the code goes. The paths are in
 * the package `kontiki`, unless another is named.
 */
const MODULES = [
  { source: 'src/proto', template: 'buf.gen.yaml', output: 'src/proto/gen' },
  {
    source: 'src/examples/filestore',
    template: 'buf.gen.examples.yaml',
    output: 'src/examples/filestore/gen',
  },
  {
    source: 'src/recipes/store',
    template: 'buf.gen.recipes.yaml',
    output: 'src/recipes/store/gen',
  },
  { name: 'objectstore', source: 'src/proto', template: 'buf.gen.yaml', output: 'src/proto/gen' },
];

/** Runs buf in `home` for one module, with all output below `target`. */
function generate(home, target, { source, template }) {
  const bin = join(REPOSITORY, 'node_modules', '.bin');
  const result = spawnSync(
    join(bin, 'buf'),
    ['generate', '--template', template, '--output', target, source],
    {
      cwd: home,
      encoding: 'utf8',
      env: { ...process.env, PATH: `${bin}${delimiter}${process.env.PATH ?? ''}` },
      shell: process.platform === 'win32',
    },
  );
  if (result.status !== 0) {
    throw new Error(`buf generate failed: ${result.error?.message ?? result.stderr}`);
  }
}

/** The differences between the generated files and those in the tree. */
function differences(fresh, home, output) {
  const expected = listFiles(fresh, output);
  const present = listFiles(home, output);
  const problems = [];
  for (const path of expected) {
    if (!present.includes(path)) {
      problems.push(`${path}: missing`);
    } else if (!readFileSync(join(fresh, path)).equals(readFileSync(join(home, path)))) {
      problems.push(`${path}: out of step with its .proto file`);
    }
  }
  for (const path of present) {
    if (!expected.includes(path)) {
      problems.push(`${path}: has no .proto file any more`);
    }
  }
  return { problems, count: expected.length };
}

/** Replaces a module's files in the tree with the generated ones. */
async function replace(fresh, home, output) {
  rmSync(join(home, output), { recursive: true, force: true });
  await mkdir(join(home, output), { recursive: true });
  if (existsSync(join(fresh, output))) {
    await cp(join(fresh, output), join(home, output), { recursive: true });
  }
}

const root = rootArgument();
const homeOf = ({ name = 'kontiki' }) => join(root, 'packages', name);
const check = process.argv.includes('--check');
const hasProtos = (module) =>
  listFiles(homeOf(module), module.source).some((path) => path.endsWith('.proto'));
const modules = MODULES.filter(hasProtos);
if (!modules.includes(MODULES[0])) {
  report('generated files', check ? ['src/proto: no .proto file'] : [], 'no .proto file');
} else {
  const fresh = mkdtempSync(join(tmpdir(), 'kontiki-generate-'));
  try {
    const problems = [];
    let count = 0;
    for (const module of modules) {
      const home = homeOf(module);
      const target = join(fresh, module.name ?? 'kontiki');
      generate(home, target, module);
      const found = differences(target, home, module.output);
      count += found.count;
      problems.push(...found.problems);
      if (!check && found.problems.length > 0) {
        await replace(target, home, module.output);
      }
    }
    const reference = await generateReference(root, { check });
    const kernel = await generateKernels(root, { check });
    const stored = await generateStoredFields(root, { check });
    count += reference.count + kernel.count + stored.count;
    problems.push(...kernel.problems, ...stored.problems);
    problems.push(...reference.problems, ...generateManifests(root, { check }));
    if (check) {
      report('generated files', problems, `${count} in step`);
    } else {
      const what = problems.length > 0 ? 'written' : 'already in step';
      console.log(`generated files: ${count} ${what}`);
    }
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
}
