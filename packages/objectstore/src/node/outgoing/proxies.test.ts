import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyFor } from './proxies.js';

const chosen = (url, variables) => proxyFor(new URL(url), variables)?.href;

test('each scheme has its own variable, and loopback never uses a proxy', () => {
  const variables = { HTTPS_PROXY: 'secure:1', https_proxy: 'other', http_proxy: 'https://plain' };
  assert.equal(chosen('https://a.test', variables), 'http://secure:1/');
  assert.equal(chosen('http://a.test', variables), 'https://plain/');
  assert.equal(chosen('http://a.test', { HTTPS_PROXY: 'secure' }), undefined);
  for (const host of ['localhost', '127.0.0.9', '[::1]'])
    assert.equal(chosen(`https://${host}:8443`, variables), undefined);
});

test('NO_PROXY covers domains, ports, addresses and networks', () => {
  const cases = [
    ['a.test', ['a.test', 'x.a.test', 'A.TEST:8'], ['ba.test', 'test']],
    ['.a.test', ['x.a.test'], ['a.test']],
    ['*.A.test', ['x.y.a.test'], ['a.test']],
    ['b.test , a.test:443', ['a.test', 'b.test:1'], ['a.test:8443']],
    ['10.0.0.0/8,fd00::/8', ['10.1.2.3', '[fd00::1]'], ['11.0.0.1', 'a.test']],
    ['[fd00::1]:9,1.2.3.4,2.3.4', ['[fd00::1]:9', '1.2.3.4:5'], ['[fd00::1]', '9.2.3.4']],
    ['*', ['a.test', '10.0.0.1'], []],
  ];
  for (const [no_proxy, direct, proxied] of cases) {
    const isDirect = (host) => !chosen(`https://${host}`, { HTTPS_PROXY: 'p', no_proxy });
    assert.deepEqual([...direct, ...proxied].filter(isDirect), direct, no_proxy);
  }
});

test('a proxy that cannot be used is refused, and its password is not shown', () => {
  for (const HTTPS_PROXY of ['socks5://me:secret@p', 'http://me:secret@p:port']) {
    assert.throws(() => chosen('https://a.test', { HTTPS_PROXY }), {
      message: 'HTTPS_PROXY names no HTTP or HTTPS proxy. Write it as http://HOST:PORT',
    });
  }
});
