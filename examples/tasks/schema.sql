CREATE TABLE tasks (
  id serial PRIMARY KEY,
  title text NOT NULL,
  author text NOT NULL DEFAULT current_user,
  assignee text NOT NULL
);
ALTER TABLE tasks ENABLE ROW LEVEL SECURITY;
CREATE POLICY involved ON tasks USING (current_user IN (author, assignee)) WITH CHECK (author = current_user);
