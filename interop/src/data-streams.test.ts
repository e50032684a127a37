import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { RoutingTable } from 'kontiki';
import { type Kind, StreamGroup } from './stream-group.js';

/** Several packets, of which the last is short. */
const SIZE_BYTES = 2_500_001;
const ROUTES = ['n0', 'n1', 'n0,n1,n2', 'n1,n2,n0', 'n2,n0,n1'];
const RANGES = [
  { offset: 0, length: SIZE_BYTES },
  { offset: 1_000_000, length: 17 },
  { offset: 0, length: 0 },
];
const GROUPS: readonly (readonly [kinds: readonly Kind[], tls: boolean])[] = [
  [['kontiki', 'kontiki', 'kontiki'], false],
  [['java', 'java', 'java'], true],
  [['java', 'kontiki', 'java'], false],
  [['kontiki', 'java', 'kontiki'], true],
];

for (const [kinds, tls] of GROUPS) {
  describe(`${kinds.join(', ')}; ${tls ? 'mutual TLS' : 'plain text'}`, () => {
    let group: StreamGroup;
    before(async () => {
      group = await StreamGroup.start(kinds, tls);
    });
    after(() => group?.close());

    for (const client of ['java', 'kontiki'] as const) {
      it(`${client} client: stars and chains store identical files`, async () => {
        for (const leader of ['n0', 'n1']) {
          await group.lead(leader);
          for (const route of ROUTES) {
            const path = `${client}-${leader}-${route.replaceAll(',', '')}`;
            await group.put(client, route.split(','), path, SIZE_BYTES);
            await group.expectFile(path, SIZE_BYTES);
          }
        }
      });

      it(`${client} client: an empty stream is stored`, async () => {
        await group.put(client, ['n0', 'n1', 'n2'], `${client}-empty`, 0);
        await group.expectFile(`${client}-empty`, 0);
      });

      it(`${client} client: a state machine's refusal arrives with its message`, async () => {
        const refused = group.put(client, ['n0', 'n1', 'n2'], 'long', 10, 5);
        await assert.rejects(refused, /The header says 5 bytes/);
      });

      it(`${client} client: leader and followers serve read-only streams`, async () => {
        const path = `${client}-read`;
        await group.lead('n1');
        await group.put(client, ['n0', 'n1', 'n2'], path, SIZE_BYTES);
        for (const id of ['n0', 'n1', 'n2']) {
          for (const range of RANGES) await group.expectRead(client, id, path, range);
        }
      });

      it(`${client} client: a read-only stream fails with the server's message`, async () => {
        for (const id of ['n0', 'n1']) {
          const read = group.expectRead(client, id, 'absent', { offset: 0, length: 1 });
          await assert.rejects(read, /File absent not found/);
        }
      });
    }

    it('kontiki client: an abort has the primary delete what it has', async () => {
      const routingTable = RoutingTable.chain(['n2', 'n1', 'n0']);
      const output = group.files.createWriteStream('aborted', 10, { routingTable });
      await output.writePacket(new Uint8Array(5));
      await group.expectPartFile('n2', output.streamId, true);
      output.destroy();
      await group.expectPartFile('n2', output.streamId, false);
    });

    const missing = kinds.indexOf('kontiki');
    it('a kontiki member fetches a stream that it missed, past a java leader', {
      skip: kinds.join() !== 'kontiki,java,kontiki',
    }, async () => {
      await group.lead('n1');
      const route = ['n0', 'n1', 'n2'].filter((_, i) => i !== missing);
      await group.put('java', route, 'missed', SIZE_BYTES);
      // The leader is asked first. Unless it refuses, the fetch waits longer than this does.
      await group.expectFile('missed', SIZE_BYTES);
    });
  });
}
