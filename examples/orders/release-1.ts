import type { NewOrder } from './inputs.js';
import { serve } from './service.js';
import machine from './v1/machine.js';

await serve(machine, {
  'POST /orders': (shop, { body }) => shop.place(body as NewOrder),
  'GET /orders/:id': (shop, { id, member }) => shop.order(id, { member }),
  'GET /count': (shop, { member }) => shop.count(undefined, { member }),
});
