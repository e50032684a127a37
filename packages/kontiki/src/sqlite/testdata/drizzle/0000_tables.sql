CREATE TABLE `orders` (
	`id` integer PRIMARY KEY NOT NULL,
	`name` text,
	`user_id` integer,
	FOREIGN KEY (`user_id`) REFERENCES `users`(`id`) ON UPDATE no action ON DELETE cascade
);
--> statement-breakpoint
CREATE TABLE `users` (
	`id` integer PRIMARY KEY AUTOINCREMENT NOT NULL,
	`name` text,
	`created` integer DEFAULT (unixepoch())
);
