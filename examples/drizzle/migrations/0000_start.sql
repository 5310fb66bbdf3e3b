CREATE SCHEMA "tracker";
--> statement-breakpoint
CREATE TYPE "tracker"."priority" AS ENUM('low', 'normal', 'urgent');--> statement-breakpoint
CREATE TYPE "tracker"."status" AS ENUM('open', 'started', 'closed');--> statement-breakpoint
CREATE TABLE "tracker"."comments" (
	"id" serial PRIMARY KEY NOT NULL,
	"issue_id" integer NOT NULL,
	"author_id" uuid NOT NULL,
	"body" text NOT NULL
);
--> statement-breakpoint
CREATE TABLE "tracker"."issues" (
	"id" integer PRIMARY KEY GENERATED ALWAYS AS IDENTITY (sequence name "tracker"."issues_id_seq" INCREMENT BY 1 MINVALUE 1 MAXVALUE 2147483647 START WITH 1 CACHE 1),
	"title" text NOT NULL,
	"priority" "tracker"."priority" DEFAULT 'normal' NOT NULL,
	"status" "tracker"."status" DEFAULT 'open' NOT NULL,
	"assignee_id" uuid,
	"created_at" timestamp with time zone DEFAULT now() NOT NULL,
	CONSTRAINT "issues_have_titles" CHECK (length("tracker"."issues"."title") > 0)
);
--> statement-breakpoint
CREATE TABLE "tracker"."users" (
	"id" uuid PRIMARY KEY DEFAULT gen_random_uuid() NOT NULL,
	"email" text NOT NULL,
	"name" text NOT NULL,
	"settings" jsonb DEFAULT '{}'::jsonb NOT NULL
);
--> statement-breakpoint
ALTER TABLE "tracker"."comments" ADD CONSTRAINT "comments_issue_id_issues_id_fk" FOREIGN KEY ("issue_id") REFERENCES "tracker"."issues"("id") ON DELETE cascade ON UPDATE no action;--> statement-breakpoint
ALTER TABLE "tracker"."comments" ADD CONSTRAINT "comments_author_id_users_id_fk" FOREIGN KEY ("author_id") REFERENCES "tracker"."users"("id") ON DELETE no action ON UPDATE no action;--> statement-breakpoint
ALTER TABLE "tracker"."issues" ADD CONSTRAINT "issues_assignee_id_users_id_fk" FOREIGN KEY ("assignee_id") REFERENCES "tracker"."users"("id") ON DELETE set null ON UPDATE no action;--> statement-breakpoint
CREATE INDEX "issues_by_status" ON "tracker"."issues" USING btree ("status","created_at");--> statement-breakpoint
CREATE UNIQUE INDEX "users_email" ON "tracker"."users" USING btree ("email");