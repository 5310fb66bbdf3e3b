WITH similar_meaning AS (
  SELECT id, embedding <=> $1 AS distance FROM passages ORDER BY embedding <=> $1 LIMIT 20
), same_words AS (
  SELECT id, bm25(to_tsvector('english', heading || ' ' || body), websearch_to_tsquery('english', $2)) AS score
  FROM passages WHERE to_tsvector('english', heading || ' ' || body) @@ websearch_to_tsquery('english', $2)
  ORDER BY score DESC LIMIT 20
), ranks AS (
  SELECT id, rank() OVER (ORDER BY distance) FROM similar_meaning
  UNION ALL
  SELECT id, rank() OVER (ORDER BY score DESC) FROM same_words
), best AS (
  SELECT id, sum(1.0 / (60 + rank)) AS score FROM ranks GROUP BY id ORDER BY score DESC, id LIMIT 5
)
SELECT page, title, heading, body,
  ARRAY(SELECT vertex->>'title' FROM traverse('links', 'pages/' || page) ORDER BY 1 LIMIT 4) AS related
FROM best JOIN passages USING (id) JOIN pages ON pages._key = page
ORDER BY score DESC, id;
