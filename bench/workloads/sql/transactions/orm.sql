-- The statements have the form in which Django sends them. pgbench writes the values into the text.
\set user random(1, 10000)
\set total random(1, 500)
\set day random(10, 28)
SELECT "app_user"."id", "app_user"."email", "app_user"."name", "app_user"."last_path" FROM "app_user" WHERE "app_user"."email" = 'user:user@example.org' LIMIT 21 /*controller='orders',request=':user'*/;
SELECT "app_order"."id", "app_order"."status", "app_order"."total", "app_order"."created_at" FROM "app_order" WHERE ("app_order"."user_id" = :user AND "app_order"."status" IN ('new', 'paid')) ORDER BY "app_order"."id" DESC LIMIT 5;
INSERT INTO "app_order" ("user_id", "status", "total", "note", "created_at") VALUES (:user, 'new', :total.50, NULL, '2026-01-:day'::timestamptz) RETURNING "app_order"."id";
UPDATE "app_user" SET "last_path" = '/orders/:total' WHERE "app_user"."id" = :user;
