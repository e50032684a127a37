import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { MemberKind } from './members.js';
import { MixedCluster } from './mixed-cluster.js';
import { callIdOf } from './proxy/calls.js';
import { messagesOf } from './proxy/exchange.js';
import { valueAt } from './proxy/normal-form.js';
import { RecordingProxy } from './proxy/recording-proxy.js';

const WAYS: readonly { readonly client: MemberKind; readonly server: MemberKind }[] = [
  { client: 'java', server: 'kontiki' },
  { client: 'kontiki', server: 'java' },
];

for (const { client: clientKind, server } of WAYS) {
  describe(`a ${clientKind} client that does not get the answer of a ${server} server`, () => {
    for (const op of ['send', 'ioSend']) {
      it(`${op}: retries with the same call id, and the write is applied once`, async () => {
        await using proxy = new RecordingProxy();
        await using cluster = await MixedCluster.start({ kinds: [server], proxy });
        await cluster.waitForLeader();
        const client = await cluster.client(clientKind);
        assert.equal((await client.call(op, { text: 'INCREMENT' })).text, '1');
        proxy.loseNextAnswer();
        assert.equal((await client.call(op, { text: 'INCREMENT' })).text, '2');
        assert.equal((await client.call(op, { text: 'INCREMENT' })).text, '3');
        const numbers = proxy.exchanges
          .flatMap((exchange) => messagesOf(exchange, 'client'))
          .filter((message) => valueAt(message, 'message', 'content') === 'INCREMENT')
          .map(callIdOf);
        assert.equal(numbers.length, 4);
        assert.equal(numbers[1], numbers[2]);
        assert.equal(new Set(numbers).size, 3);
      });
    }
  });
}
