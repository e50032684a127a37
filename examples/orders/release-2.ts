import type { NewOrder } from './inputs.js';
import { serve } from './service.js';
import machine from './v2/machine.js';

await serve(machine, {
  'POST /orders': (shop, { body }) => shop.place(body as NewOrder),
  'POST /orders/:id/ship': (shop, { id }) => shop.ship(id),
  'GET /orders/:id': (shop, { id, member }) => shop.order(id, { member }),
  'GET /count': (shop, { member }) => shop.count(undefined, { member }),
});
