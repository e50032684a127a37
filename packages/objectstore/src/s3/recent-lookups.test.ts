import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRequest } from './http/request.js';
import { recentNameOf } from './recent-lookups.js';
import { routeOf } from './routes.js';

test('no two pairs of a bucket and an access key share a recent lookup', () => {
  const pairs = [
    ['abc', 'de'],
    ['abcd', 'e'],
    ['abcde', undefined],
    ['abc%20d', 'e'],
    ['abc', 'd e'],
  ];
  const names = pairs.map(([bucket, id]) => {
    const rawHeaders = ['Content-Length', '1'];
    const request = parseRequest({ method: 'PUT', url: `/${bucket}/key`, rawHeaders }, []);
    return recentNameOf(routeOf(request), request, id);
  });
  assert.equal(new Set(names).size, pairs.length);
});
