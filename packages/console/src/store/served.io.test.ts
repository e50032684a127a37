import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { startStoreConsole } from '../start.js';
import { storeBackend } from './routes.js';
import { ACTIONS } from './served.js';

test('every route has a name, and reports each refusal once', async () => {
  const served = [];
  const store = { authenticate: async () => undefined, served: (one) => served.push(one) };
  await using running = await startStoreConsole({ store });
  const { routes, ticketRoutes, linkRoutes } = storeBackend({ store });
  const all = Object.keys({ ...routes, ...ticketRoutes, ...linkRoutes });
  assert.deepEqual(
    all.filter((route) => !(route in ACTIONS)),
    [],
  );
  for (const route of Object.keys(ACTIONS).filter((one) => ACTIONS[one] !== null)) {
    const [method, path] = route.split(' ');
    const { status } = await fetch(running.url + path, { method });
    await eventually(route, () => served.length > 0);
    assert.deepEqual(
      served.splice(0).map((one) => [one.status, one.error !== undefined]),
      [[status, true]],
      route,
    );
  }
});
