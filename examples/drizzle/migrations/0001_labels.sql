ALTER TYPE "tracker"."priority" ADD VALUE 'high' BEFORE 'urgent';--> statement-breakpoint
ALTER TABLE "tracker"."issues" ADD COLUMN "labels" text[];--> statement-breakpoint
ALTER TABLE "tracker"."issues" ADD COLUMN "comment_count" integer DEFAULT 0 NOT NULL;