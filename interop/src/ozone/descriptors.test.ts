import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createFileRegistry, type DescField, fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { classPathOf, prepare } from './launcher.js';

const REPOSITORY = fileURLToPath(new URL('../../..', import.meta.url));
const THEIR_FILES = {
  'ozone-interface-client': ['OmClientProtocol.proto', 'Security.proto'],
  'hdds-interface-client': [
    'hdds.proto',
    'DatanodeClientProtocol.proto',
    'RpcHeader.proto',
    'ProtobufRpcEngine.proto',
    'IpcConnectionContext.proto',
  ],
};
/** Field numbers from here on are our own. */
const FIRST_OWN_NUMBER = 1000;

function compile(folder: string) {
  const buf = join(REPOSITORY, 'node_modules', '.bin', 'buf');
  const bytes = execFileSync(buf, ['build', '--exclude-source-info', '-o', '-', folder]);
  return createFileRegistry(fromBinary(FileDescriptorSetSchema, bytes));
}

/** All that decides about a field's bytes and its meaning. */
function shapeOf(field: DescField | undefined) {
  const { label, type, typeName, defaultValue: stated } = field?.proto ?? {};
  const implied = field?.fieldKind === 'enum' ? field.enum.values[0]?.name : '';
  const defaultValue = stated?.replace(/^(0|false)$/, '') || implied;
  return { name: field?.name.toLowerCase(), label, type, typeName, defaultValue };
}

it("our .proto files agree with those in Ozone's jars", async (t) => {
  await prepare(['sh']);
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-protos-'));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const [artifact, names] of Object.entries(THEIR_FILES)) {
    const jar = classPathOf('sh').find((path) => path.includes(`${artifact}-`)) ?? artifact;
    execFileSync('jar', ['--extract', '--file', jar, ...names], { cwd: folder });
  }
  const theirs = compile(folder);
  const ours = compile(join(REPOSITORY, 'packages', 'objectstore', 'src', 'proto'));
  const checked = new Set<string>();
  const check = (typeName: string): void => {
    if (checked.has(typeName)) return;
    checked.add(typeName);
    for (const { number, name } of ours.getEnum(typeName)?.values ?? []) {
      if (number >= FIRST_OWN_NUMBER) continue;
      assert.equal(theirs.getEnum(typeName)?.value[number]?.name, name, `${typeName} ${number}`);
    }
    const fields = ours.getMessage(typeName)?.fields ?? [];
    const others = theirs.getMessage(typeName)?.fields ?? [];
    for (const field of fields.filter(({ number }) => number < FIRST_OWN_NUMBER)) {
      const other = others.find(({ number }) => number === field.number);
      const where = `${typeName} ${field.number}`;
      assert.deepEqual({ where, ...shapeOf(field) }, { where, ...shapeOf(other) });
      if (field.proto.typeName) check(field.proto.typeName.slice(1));
    }
    // A message without fields here is only tested for its presence.
    for (const { number, name, proto } of fields.length > 0 ? others : []) {
      const isKnown = fields.some((field) => field.number === number);
      assert.ok(isKnown || proto.label !== 2, `${typeName} lacks the required ${name}`);
    }
  };
  for (const root of [
    'ozone.OMRequest',
    'ozone.OMResponse',
    'hdds.datanode.ContainerCommandRequestProto',
    'hdds.datanode.ContainerCommandResponseProto',
    'common.RpcRequestHeaderProto',
    'common.RpcResponseHeaderProto',
    'common.RequestHeaderProto',
    'common.IpcConnectionContextProto',
  ]) {
    assert.ok(ours.getMessage(`hadoop.${root}`), root);
    check(`hadoop.${root}`);
  }
  assert.ok(checked.has('hadoop.hdds.Port'));
  t.diagnostic(`${checked.size} messages and enumerations`);
});
