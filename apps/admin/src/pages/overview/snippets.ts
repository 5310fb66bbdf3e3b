export type SnippetLanguage = 'TypeScript' | 'SQL' | 'Python' | 'Java' | 'Rust' | 'curl' | 'Shell';

/**
 * The quoted package name. The snippets below interpolate it, so that tools that scan this file for imports
 * do not mistake them for real imports.
 */
const published = `'themisdb'`;

/**
 * Returns an example of connecting to the server for each language. The first line of each example says how
 * to install the client, and the rest runs unchanged.
 */
export function snippets(origin: string): Readonly<Record<SnippetLanguage, string>> {
  return {
    TypeScript: `// npm install /path/to/themisdb-0.2.0.tgz, which npm run pack makes
import { ThemisClient } from ${published};

const client = new ThemisClient({ url: '${origin}' });
await client.sql('CREATE TABLE users (name text, born integer)');
await client.sql('INSERT INTO users VALUES ($1, $2)', ['Ada', 1815]);

// Prints the result now, and again after each change.
for await (const rows of client.live('SELECT * FROM users'))
  console.log(rows);`,
    SQL: `-- psql postgres://${new URL(origin).host}, or any driver for PostgreSQL
CREATE TABLE users (id serial PRIMARY KEY, name text, born integer);

INSERT INTO users (name, born) VALUES ('Ada', 1815);

SELECT name FROM users WHERE born < 1900;`,
    Python: `# pip install ./clients/python
from themisdb import ThemisClient

client = ThemisClient("${origin}")
client.sql("CREATE TABLE users (name text, born integer)")
client.sql("INSERT INTO users VALUES ($1, $2)", ["Ada", 1815])

print(client.sql("SELECT name FROM users WHERE born < $1", [1900]).rows)`,
    Java: `// mvn install in clients/java, then org.themisdb:themisdb:0.2.0
import java.util.Map;
import org.themisdb.ThemisClient;

class Main {
  public static void main(String[] args) {
    var client = ThemisClient.connect("${origin}");
    var users = client.createCollection(Map.of("name", "users"), true);

    users.put("ada", Map.of("name", "Ada", "born", 1815));

    for (var name : client.query(
        "FOR u IN users FILTER u.born < @year RETURN u.name",
        Map.of("year", 1900)))
      System.out.println(name.asText());
  }
}`,
    Rust: `// cargo add --path clients/rust; cargo add serde_json; cargo add tokio -F full
use serde_json::json;
use themisdb::ThemisClient;

#[tokio::main]
async fn main() -> Result<(), themisdb::BoxError> {
    let client = ThemisClient::new("${origin}")?;
    let users = client.create_collection("users").await?;

    users.put("ada", &json!({ "name": "Ada", "born": 1815 })).await?;

    let names: Vec<String> = client
        .query("FOR u IN users FILTER u.born < @year RETURN u.name")
        .bind("year", &1900)
        .all()
        .await?;
    println!("{names:?}");
    Ok(())
}`,
    curl: `curl ${origin}/query/sql \\
     -H 'content-type: application/json' \\
     -d '{"query": "CREATE TABLE users (name text)"}'

curl ${origin}/query/sql \\
     -H 'content-type: application/json' \\
     -d '{"query": "INSERT INTO users VALUES ($1) RETURNING *",
          "params": ["Ada"]}'`,
    Shell: `# in the folder of ThemisDB
npx themisdb shell --url ${origin}`,
  };
}
