//! Compares `sql` with rust-postgres on the same server.

use std::fmt::Debug;
use std::net::IpAddr;

use chrono::{DateTime, FixedOffset, NaiveDate, NaiveDateTime, NaiveTime, Utc};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use themisdb::{Bytes, ThemisClient};
use tokio_postgres::types::{FromSqlOwned, ToSql};

struct Both {
    ours: ThemisClient,
    theirs: tokio_postgres::Client,
}

impl Both {
    /// `None` if there is no server.
    async fn connect() -> Option<Self> {
        let url = std::env::var("THEMIS_URL").ok()?;
        let address = format!("{}/postgres?user=postgres", url.replacen("http", "postgres", 1));
        let (theirs, connection) = tokio_postgres::connect(&address, tokio_postgres::NoTls).await.unwrap();
        tokio::spawn(connection);
        Some(Self { ours: ThemisClient::new(url).unwrap(), theirs })
    }

    /// Sends a value, and reads it back as its own type and as text.
    async fn compare<T>(&self, sql_type: &str, value: T)
    where
        T: Serialize + DeserializeOwned + ToSql + FromSqlOwned + Sync + Debug,
    {
        let query = format!("SELECT $1::{sql_type}, $1::{sql_type}::text");
        let ours = self.ours.sql::<(T, Option<String>), _>(&query, &(&value,)).await.expect(&query);
        let row = self.theirs.query_one(&query, &[&value]).await.expect(&query);
        let theirs: (T, Option<String>) = (row.get(0), row.get(1));
        assert_eq!(format!("{:?}", ours.rows[0]), format!("{theirs:?}"), "{sql_type}");
    }

    async fn select<T: DeserializeOwned>(&self, expression: &str, value: impl Serialize + Sync) -> Option<T> {
        let result = self.ours.sql::<(T,), _>(&format!("SELECT {expression}"), &(value,)).await;
        Some(result.ok()?.rows.pop()?.0)
    }
}

#[tokio::test]
async fn values_have_the_same_meaning() {
    let Some(both) = Both::connect().await else { return };
    let time = "2026-01-02T00:30:05.123456+02:00".parse::<DateTime<FixedOffset>>().unwrap();
    both.compare("boolean", true).await;
    both.compare("smallint", i16::MIN).await;
    both.compare("integer", None::<i32>).await;
    both.compare("bigint", i64::MAX).await;
    both.compare("oid", u32::MAX).await;
    for number in [0.1, 2.0, f32::NAN, f32::NEG_INFINITY] {
        both.compare("real", number).await;
        both.compare("double precision", f64::from(number)).await;
    }
    both.compare("text", "it's \"ünï\\😀\"".to_owned()).await;
    both.compare("bytea", vec![1_u8, 2]).await;
    both.compare("bytea", Vec::<u8>::new()).await;
    both.compare("bytea", Some(vec![0_u8])).await;
    both.compare("bytea[]", vec![vec![1_u8], vec![], vec![2, 3]]).await;
    both.compare("integer[]", vec![Some(1), None]).await;
    both.compare("double precision[]", vec![0.5, f64::INFINITY]).await;
    both.compare("text[]", ["a,b", "NULL", ""].map(str::to_owned).to_vec()).await;
    both.compare::<NaiveDate>("date", time.date_naive()).await;
    both.compare::<NaiveTime>("time", time.time()).await;
    both.compare::<NaiveDateTime>("timestamp", time.naive_local()).await;
    both.compare::<DateTime<Utc>>("timestamptz", time.to_utc()).await;
    both.compare("inet", IpAddr::from([10, 0, 0, 1])).await;
    both.compare("jsonb", json!({ "a": [1, 0.5, null] })).await;
    both.compare("jsonb", json!([1, "a"])).await;
}

#[tokio::test]
async fn strings_are_the_text_of_any_type() {
    let Some(both) = Both::connect().await else { return };
    for line in include_str!("../../../../conformance/sdk/testdata/sql-values.tsv").lines() {
        let (sql_type, text) = line.split_once('\t').unwrap();
        let query = format!("SELECT $1::text::{sql_type}::text");
        let theirs: String = both.theirs.query_one(&query, &[&text]).await.expect(line).get(0);
        assert_eq!(both.select(&format!("$1::{sql_type}::text"), text).await, Some(theirs), "{line}");
    }
}

#[tokio::test]
async fn results_convert_to_the_declared_types_or_fail() {
    let Some(both) = Both::connect().await else { return };
    assert_eq!(both.select("sum($1::bigint)", i64::MAX).await, Some(i64::MAX));
    assert_eq!(both.select("$1::numeric(8, 2)", 1.5).await, Some(1.5));
    assert_eq!(both.select("$1::numeric(8, 2)", 2).await, Some(Some(2_u8)));
    assert_eq!(both.select("$1::numeric[]", [1.5]).await, Some(vec![1.5]));
    assert_eq!(both.select("$1::numeric", u128::MAX).await, Some(u128::MAX));
    assert_eq!(both.select("$1::numeric", "19.90").await, Some("19.90".to_owned()));
    assert_eq!(both.select("$1", Bytes(vec![1, 2])).await, Some(Bytes(vec![1, 2])));
    assert_eq!(both.select::<i64>("$1::numeric", 1.5).await, None);
    assert_eq!(both.select::<u8>("$1::numeric", 256).await, None);
    assert_eq!(both.select::<i64>("$1::text", "1").await, None);
}

#[tokio::test]
async fn an_f32_keeps_its_digits_in_a_document() {
    let Some(both) = Both::connect().await else { return };
    let rows: Vec<Value> = both.ours.query("RETURN @f[0] == 0.1").bind("f", &[0.1_f32]).all().await.unwrap();
    assert_eq!(rows, [true]);
}
