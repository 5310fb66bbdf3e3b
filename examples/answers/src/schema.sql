CREATE TABLE IF NOT EXISTS pages (title text NOT NULL) USING document;

CREATE TABLE IF NOT EXISTS links (
  source text REFERENCES pages ON DELETE CASCADE,
  target text REFERENCES pages ON DELETE CASCADE,
  PRIMARY KEY (source, target)
);

CREATE TABLE IF NOT EXISTS passages (
  id bigserial PRIMARY KEY,
  page text NOT NULL REFERENCES pages ON DELETE CASCADE,
  heading text NOT NULL,
  body text NOT NULL,
  embedding vector(384) NOT NULL
);
CREATE INDEX IF NOT EXISTS by_meaning ON passages USING hnsw (embedding vector_cosine_ops);
CREATE INDEX IF NOT EXISTS by_words ON passages USING gin (to_tsvector('english', heading || ' ' || body));

CREATE TABLE IF NOT EXISTS questions (question text NOT NULL, asked timestamptz DEFAULT now());
CREATE INDEX IF NOT EXISTS expiry ON questions USING ttl (asked) WITH (expire_after = '30 days');
