/** Version 1. Once it is released, neither this file nor its schema changes. */
import { count, eq } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/durable-sqlite';
import { defineSqliteMachine, drizzleAdapter, drizzleMigrations } from 'kontiki/sqlite';
import { NewOrder, OrderId } from '../inputs.js';
import { DRIVER, MIGRATIONS } from '../settings.js';
import { customers, orders } from './schema.js';

const orm = drizzleAdapter((client) => drizzle(client));

export default defineSqliteMachine({
  driver: DRIVER,
  initial: drizzleMigrations(MIGRATIONS, { through: '0000_tables' }),
  schemas: { place: NewOrder, order: OrderId },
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
