import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';

export const customers = sqliteTable('customers', {
  id: integer().primaryKey(),
  email: text().unique(),
});

export const orders = sqliteTable('orders', {
  id: integer().primaryKey(),
  customerId: integer('customer_id')
    .notNull()
    .references(() => customers.id, { onDelete: 'cascade' }),
  item: text().notNull(),
  placedMs: integer('placed_ms').notNull(),
});
