/** Version 2 requires an address of each customer, and records when an order was shipped. */
import { count, eq } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/durable-sqlite';
import { defineSqliteMachine, drizzleAdapter, drizzleMigrations } from 'kontiki/sqlite';
import { NewOrder, OrderId } from '../inputs.js';
import { DRIVER, MIGRATIONS } from '../settings.js';
import previous from '../v1/machine.js';
import { customers, orders } from './schema.js';

const orm = drizzleAdapter((client) => drizzle(client));

export default defineSqliteMachine({
  driver: DRIVER,
  version: 2,
  previous,
  initial: drizzleMigrations(MIGRATIONS, { through: '0001_shipping' }),
  migrate: drizzleMigrations(MIGRATIONS, { after: '0000_tables', through: '0001_shipping' }),
  schemas: { place: NewOrder, ship: OrderId, order: OrderId },
  commands: {
    place(db, { email, item }: NewOrder, { now }) {
      const customer = orm(db)
        .insert(customers)
        .values({ email })
        .onConflictDoUpdate({ target: customers.email, set: { email } })
        .returning()
        .get();
      const order = { customerId: customer.id, item, placedMs: now };
      return orm(db).insert(orders).values(order).returning().get();
    },
    ship: (db, id: number, { now }) =>
      orm(db).update(orders).set({ shippedMs: now }).where(eq(orders.id, id)).returning().get(),
  },
  queries: {
    order: (db, id: number) =>
      orm(db)
        .select()
        .from(orders)
        .innerJoin(customers, eq(customers.id, orders.customerId))
        .where(eq(orders.id, id))
        .get(),
    count: (db) => orm(db).select({ orders: count() }).from(orders).get(),
  },
});
