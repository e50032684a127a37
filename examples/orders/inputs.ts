import { z } from 'zod';

export const NewOrder = z.object({ email: z.email(), item: z.string().min(1) });
export const OrderId = z.int().positive();

export type NewOrder = z.output<typeof NewOrder>;
