CREATE ROLE "member";--> statement-breakpoint
CREATE TABLE "tasks" (
	"id" serial PRIMARY KEY NOT NULL,
	"title" text NOT NULL,
	"author" text DEFAULT current_user NOT NULL,
	"assignee" text NOT NULL
);
--> statement-breakpoint
ALTER TABLE "tasks" ENABLE ROW LEVEL SECURITY;--> statement-breakpoint
CREATE POLICY "involved" ON "tasks" AS PERMISSIVE FOR ALL TO "member" USING (current_user IN (author, assignee)) WITH CHECK (author = current_user);