use serde::Serialize;
use serde_json::Value;

use crate::query::Query;

/// How [`QueryBuilder::filter`] compares an attribute with a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// `==`
    Equal,
    /// `!=`
    NotEqual,
    /// `<`
    Less,
    /// `<=`
    LessOrEqual,
    /// `>`
    Greater,
    /// `>=`
    GreaterOrEqual,
    /// `IN`, for a list.
    In,
    /// `NOT IN`, for a list.
    NotIn,
    /// `LIKE`, for a pattern with `%` and `_`.
    Like,
}

impl Comparison {
    fn operator(self) -> &'static str {
        match self {
            Self::Equal => "==",
            Self::NotEqual => "!=",
            Self::Less => "<",
            Self::LessOrEqual => "<=",
            Self::Greater => ">",
            Self::GreaterOrEqual => ">=",
            Self::In => "IN",
            Self::NotIn => "NOT IN",
            Self::Like => "LIKE",
        }
    }
}

/// Builds AQL line by line, in the order of the calls. Values become bind parameters and names are
/// quoted, so both may come from users. [`Session::from`](crate::Session::from) starts one.
#[must_use = "call build() to get the query"]
pub struct QueryBuilder {
    /// Collects the bind parameters. It gets its text in `build`.
    query: Query,
    values: usize,
    lines: Vec<String>,
    end: String,
}

impl QueryBuilder {
    pub(crate) fn new(query: Query, collection: &str) -> Self {
        Self {
            query: query.bind("@collection", collection),
            values: 0,
            lines: vec!["FOR doc IN @@collection".to_owned()],
            end: "RETURN doc".to_owned(),
        }
    }

    /// Keeps the documents that satisfy a comparison. The field can be a path such as `address.city`.
    pub fn filter<T: Serialize + ?Sized>(mut self, field: &str, comparison: Comparison, value: &T) -> Self {
        self.lines.push(format!("FILTER {} {}", access(field), comparison.operator()));
        self.append_value(" ", value)
    }

    /// Sorts by an attribute, in ascending order. Consecutive sorts add further keys.
    pub fn sort(self, field: &str) -> Self {
        self.sort_key(&format!("{} ASC", access(field)))
    }

    /// Like [`sort`](Self::sort), in descending order.
    pub fn sort_descending(self, field: &str) -> Self {
        self.sort_key(&format!("{} DESC", access(field)))
    }

    /// Keeps at most `count` documents.
    pub fn limit(self, count: u64) -> Self {
        self.limit_after(0, count)
    }

    /// Keeps at most `count` documents, after skipping the first `offset`.
    pub fn limit_after(mut self, offset: u64, count: u64) -> Self {
        self.lines.push("LIMIT".to_owned());
        self.append_value(" ", &offset).append_value(", ", &count)
    }

    /// Projects each row to the named attributes.
    pub fn select(mut self, names: &[&str]) -> Self {
        let members: Vec<_> = names.iter().map(|name| format!("{0}: doc[{0}]", quoted(name))).collect();
        self.end = format!("RETURN {{ {} }}", members.join(", "));
        self
    }

    /// Makes the number of matching documents the only row.
    pub fn count(mut self) -> Self {
        "COLLECT WITH COUNT INTO total RETURN total".clone_into(&mut self.end);
        self
    }

    /// Groups by a field. Each row has its `value`, and the `total` of its documents.
    pub fn count_by(mut self, field: &str) -> Self {
        self.end =
            format!("COLLECT value = {} WITH COUNT INTO total RETURN {{ value, total }}", access(field));
        self
    }

    /// Returns the generated AQL text.
    pub fn text(&self) -> String {
        format!("{}\n  {}", self.lines.join("\n  "), self.end)
    }

    /// Returns the query, which takes options and is sent like any other.
    pub fn build(self) -> Query {
        let text = self.text();
        self.query.with_text(text)
    }

    fn sort_key(mut self, key: &str) -> Self {
        match self.lines.last_mut() {
            Some(last) if last.starts_with("SORT") => last.extend([", ", key]),
            _ => self.lines.push(format!("SORT {key}")),
        }
        self
    }

    fn append_value<T: Serialize + ?Sized>(mut self, separator: &str, value: &T) -> Self {
        self.values += 1;
        let name = format!("value{}", self.values);
        if let Some(last) = self.lines.last_mut() {
            last.extend([separator, "@", &name]);
        }
        self.query = self.query.bind(&name, value);
        self
    }
}

fn quoted(name: &str) -> String {
    Value::from(name).to_string()
}

fn access(path: &str) -> String {
    format!("doc[{}]", path.split('.').map(quoted).collect::<Vec<_>>().join("]["))
}

#[cfg(test)]
mod tests {
    use super::Comparison;
    use crate::ThemisClient;

    #[test]
    fn binds_values_and_quotes_names() {
        let client = ThemisClient::new("http://127.0.0.1:8080").unwrap();
        let builder = client
            .from("users")
            .filter("address.\"city", Comparison::NotIn, &["Bonn"])
            .sort_descending("age")
            .sort("name")
            .limit_after(5, 10)
            .select(&["name"]);
        let expected = r#"FOR doc IN @@collection
  FILTER doc["address"]["\"city"] NOT IN @value1
  SORT doc["age"] DESC, doc["name"] ASC
  LIMIT @value2, @value3
  RETURN { "name": doc["name"] }"#;
        assert_eq!(builder.text(), expected);
    }
}
