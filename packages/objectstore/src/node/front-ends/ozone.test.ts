import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import type { NodeOptions } from '../config/options.js';
import { applyOzoneProperties } from '../config/ozone-properties.js';
import { checkOzoneOptions } from './ozone.js';

const directory = 'unused';

describe('the option ozone', () => {
  it('is refused with TLS, beyond loopback without insecure, and with a bad setting', () => {
    const check = (options: Partial<NodeOptions>) => () =>
      checkOzoneOptions({ directory, ...options });
    assert.throws(check({ ozone: {}, tls: { mutual: true }, insecure: true }), /Kerberos/);
    assert.throws(check({ ozone: { host: '0.0.0.0' } }), /--insecure/);
    assert.doesNotThrow(check({ ozone: { host: '0.0.0.0' }, insecure: true }));
    assert.throws(check({ ozone: { settings: { blockBytes: 2 ** 29 } } }), /ozone\.blockBytes/);
  });

  it("takes its ports from Ozone's keys, which do not turn it on", () => {
    const properties = { 'ozone.om.address': 'om:1234', 'ozone.om.grpc.port': '1235' };
    const apply = (ozone: NodeOptions['ozone']) =>
      applyOzoneProperties({ directory, properties, ozone }, NULL_LOGGER).ozone;
    assert.equal(apply(undefined), undefined);
    assert.deepEqual(apply({}), { rpcPort: 1234, grpcPort: 1235 });
    assert.deepEqual(apply({ rpcPort: 1 }), { rpcPort: 1, grpcPort: 1235 });
  });
});

describe("Ozone's keys for the trash", () => {
  it("are read as minutes, and win over Hadoop's", () => {
    const apply = (properties: Record<string, string>) =>
      applyOzoneProperties({ directory, properties }, NULL_LOGGER).om?.settings;
    const hadoop = { 'fs.trash.interval': '60', 'fs.trash.checkpoint.interval': '0.5' };
    assert.deepEqual(apply(hadoop), { trashIntervalMs: 3_600_000, trashCheckpointMs: 30_000 });
    assert.equal(apply({ ...hadoop, 'ozone.fs.trash.interval': '0' })?.trashIntervalMs, 0);
    assert.throws(() => apply({ 'fs.trash.interval': '1d' }), /fs\.trash\.interval .* minutes/);
  });
});
