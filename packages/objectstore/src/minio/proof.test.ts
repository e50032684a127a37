import { rejects } from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { unknownVersion } from './drives/source.js';
import { proveBytes } from './proof.js';

const ETAGS = {
  whole: (text: string) => hash('md5', text),
  'in parts': (text: string) => `${hash('md5', hash('md5', text, 'buffer'))}-1`,
};

for (const [how, etagOf] of Object.entries(ETAGS)) {
  test(`a second read proves no other bytes that were stored ${how} (O-100f)`, async (t) => {
    const version = {
      ...unknownVersion(''),
      parts: [{ number: 1, size: 5 }],
      async *read() {
        yield Buffer.from('right');
      },
    };
    const value = hash('sha256', 'right', 'base64');
    const checksum = { algorithm: 'SHA256', type: 'FULL_OBJECT', value } as const;
    const fields = { etag: 'random-1', checksum };
    await proveBytes(version, fields, etagOf('right'), t.signal);
    await rejects(proveBytes(version, fields, etagOf('wrong'), t.signal), /different bytes/);
  });
}
