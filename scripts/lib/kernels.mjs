/** Assembles the WebAssembly kernels of the object store into source files of it. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CODEC_KERNEL } from './codec-kernel.mjs';
import { MD5_KERNEL } from './md5-kernel.mjs';

const FOLDER = 'packages/objectstore/src/model/codec';
const KERNELS = [CODEC_KERNEL, MD5_KERNEL];

function sourceFile(wabt, { source, layout, modules }) {
  const assemble = (text) => {
    const features = { relaxed_simd: true };
    const module = wabt.parseWat('kernel.wat', text, features);
    module.validate(features);
    return Buffer.from(module.toBinary({}).buffer).toString('base64');
  };
  const lines = [
    `// Generated from scripts/lib/${source} by \`npm run generate\`. Do not edit.`,
    ...Object.entries(layout).map(([name, value]) => `export const ${name} = ${value};`),
    ...Object.entries(modules).map(
      ([name, text]) => `export const ${name}: string =\n  '${assemble(text)}';`,
    ),
  ];
  return `${lines.join('\n')}\n`;
}

/** Compares the generated files with their sources and, unless checking only, rewrites them. */
export async function generateKernels(root, { check }) {
  if (!existsSync(join(root, FOLDER))) return { problems: [], count: 0 };
  const { default: loadWabt } = await import('wabt');
  const wabt = await loadWabt();
  const problems = [];
  for (const kernel of KERNELS) {
    const output = `${FOLDER}/gen/${kernel.output}`;
    const file = join(root, output);
    const text = sourceFile(wabt, kernel);
    if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
    problems.push(`${output}: out of step with what it is generated from`);
    if (check) continue;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  return { problems, count: KERNELS.length };
}
